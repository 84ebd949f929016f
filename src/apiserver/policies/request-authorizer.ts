import {
  type AuthorizationAnswer,
  type AuthorizationLookup,
  type AuthorizationQuestion,
  questionKey,
} from '../../cel/library/authorizer.ts';
import type { UserInfo } from '../../component-base/authentication/user.ts';
import { serviceAccountGroups, splitServiceAccountUsername } from '../../component-base/authentication/users.ts';
import type { Authorizer, AuthorizerAttributes, AuthorizerDecision } from '../interfaces/authorizer.ts';

/** Maximum number of distinct authorizer checks per request. */
const MAX_QUESTIONS = 1024;

/** Runs and caches the authorizer checks of one request's expressions. */
export class RequestAuthorizer {
  readonly #authorizer: Authorizer;
  readonly #user: UserInfo;
  readonly #answers = new Map<string, AuthorizationAnswer>();

  constructor(authorizer: Authorizer, user: UserInfo) {
    this.#authorizer = authorizer;
    this.#user = user;
  }

  /** Returns undefined if the check is asynchronous: call `ask`, then retry. */
  readonly lookup: AuthorizationLookup = (question) => {
    const key = questionKey(question);
    const known = this.#answers.get(key);
    if (known) return known;
    const decision = this.#authorizer.authorize(this.#attributes(question));
    return decision instanceof Promise ? undefined : this.#keep(key, decision);
  };

  async ask(question: AuthorizationQuestion): Promise<void> {
    this.#keep(questionKey(question), await this.#authorizer.authorize(this.#attributes(question)));
  }

  #keep(key: string, { allowed, reason, error }: AuthorizerDecision): AuthorizationAnswer {
    if (this.#answers.size >= MAX_QUESTIONS) throw new Error('too many authorization checks in CEL expressions');
    const answer = { allowed, reason, ...(error !== undefined && { error }) };
    this.#answers.set(key, answer);
    return answer;
  }

  #attributes(question: AuthorizationQuestion): AuthorizerAttributes {
    const { verb, path = '', group = '', resource = '', subresource = '', namespace = '', name = '' } = question;
    return {
      user: question.user === undefined ? this.#user : accountUser(question.user),
      verb,
      group,
      version: '*',
      resource,
      subresource,
      namespace,
      name,
      ...(question.fieldSelector && { fieldSelector: question.fieldSelector }),
      ...(question.labelSelector && { labelSelector: question.labelSelector }),
      path,
    };
  }
}

/** A service account's user for a check, without system:authenticated. */
function accountUser(name: string): UserInfo {
  const account = splitServiceAccountUsername(name);
  return { name, groups: account ? serviceAccountGroups(account.namespace) : [] };
}

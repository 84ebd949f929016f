import { authorizationError } from '../../authorization/forbidden.ts';
import type { RequestObserver } from '../../interfaces/audit-annotations.ts';
import type { Authorizer, AuthorizerAttributes } from '../../interfaces/authorizer.ts';

/** Throws 403 unless the authorizer says yes, and a 500 where it could not tell. */
export async function authorize(
  authorizer: Authorizer,
  attributes: AuthorizerAttributes,
  observer?: RequestObserver,
): Promise<void> {
  const answer = authorizer.authorize(attributes);
  const decision = answer instanceof Promise ? await answer : answer;
  observer?.decided(decision);
  if (!decision.allowed) throw authorizationError(attributes, decision);
}

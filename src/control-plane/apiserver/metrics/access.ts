import { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { Credentials } from '../../../kube/component-base/authentication/credentials.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { type Distribution, exponential, labelText, type Registry } from '../../../lib/metrics.ts';
import type { Authenticate } from '../authentication/authenticator.ts';
import type { Authorizer, AuthorizerAttributes, AuthorizerDecision } from '../interfaces/authorizer.ts';

/** kube-apiserver's buckets: 1 ms to 16 s. */
const bounds = exponential(0.001, 2, 15);

/** Usernames that get their own label value. Others are unbounded. */
const named: ReadonlySet<string> = new Set([
  'admin',
  'client',
  'kube_proxy',
  'kubelet',
  'system:serviceaccount:kube-system:default',
]);

/** Adds kube-apiserver's authentication metrics. */
export function meterAuthenticate(authenticate: Authenticate, registry: Registry): Authenticate {
  const users = registry.counter('authenticated_user_requests', '[ALPHA] Authenticated requests.');
  const attempts = registry.counter('authentication_attempts', '[ALPHA] Authentication attempts.');
  const seconds = registry.histogram(
    'authentication_duration_seconds',
    '[ALPHA] Authentication latency in seconds.',
    bounds,
  );
  const of = (result: string) => ({
    attempts: attempts.of(labelText({ result })),
    seconds: seconds.of(labelText({ result })),
  });
  let success: ReturnType<typeof of> | undefined;
  const others = users.of('username="other"');
  const userOf = (name: string) => {
    if (named.has(name)) return users.of(labelText({ username: name }));
    return name.includes('@') ? users.of('username="email_id"') : others;
  };
  const count = (user: UserInfo | undefined, began: number): UserInfo | undefined => {
    if (!user) {
      missed('failure', began);
      return undefined;
    }
    success ??= of('success');
    success.attempts.value++;
    success.seconds.observe((performance.now() - began) / 1000);
    userOf(user.name).value++;
    return user;
  };
  const missed = (result: string, began: number) => {
    const { attempts: counted, seconds: took } = of(result);
    counted.value++;
    took.observe((performance.now() - began) / 1000);
  };
  const resultOf = (error: unknown, { headers }: Credentials) =>
    error instanceof ApiError && headers.authorization === undefined ? 'failure' : 'error';
  const later = async (pending: Promise<UserInfo | undefined>, credentials: Credentials, began: number) => {
    try {
      return count(await pending, began);
    } catch (error) {
      missed(resultOf(error, credentials), began);
      throw error;
    }
  };
  return (credentials) => {
    const began = performance.now();
    let user: ReturnType<Authenticate>;
    try {
      user = authenticate(credentials);
    } catch (error) {
      missed(resultOf(error, credentials), began);
      throw error;
    }
    return user instanceof Promise ? later(user, credentials, began) : count(user, began);
  };
}

const lifetimeHours = [0, 0.5, 1, 2, 6, 12, ...[1, 2, 4, 7, 30, 90, 180, 360].map((days) => 24 * days)];

export function certificateLifetimes(registry: Registry): Distribution {
  const help = "[ALPHA] Seconds until the request's client certificate expires.";
  const seconds = lifetimeHours.map((hours) => hours * 3600);
  return registry.histogram('apiserver_client_certificate_expiration_seconds', help, seconds).of('');
}

function resultOf({ allowed, denied, error }: AuthorizerDecision): string {
  if (allowed) return 'allowed';
  if (error !== undefined) return 'error';
  return denied ? 'denied' : 'no-opinion';
}

/**
 * Adds authorization metrics. `counts` selects the decisions to count, because the HTTP layer authorizes before reading
 * a body and the core authorizes again.
 */
export function meterAuthorizer(
  authorizer: Authorizer,
  registry: Registry,
  counts: (attributes: AuthorizerAttributes, allowed: boolean) => boolean = () => true,
): Authorizer {
  const attempts = registry.counter('authorization_attempts_total', '[ALPHA] Authorization attempts.');
  const seconds = registry.histogram(
    'authorization_duration_seconds',
    '[ALPHA] Authorization latency in seconds.',
    bounds,
  );
  const series = new Map<string, { readonly count: { value: number }; readonly seconds: Distribution }>();
  const observe = (result: string, began: number): void => {
    let of = series.get(result);
    if (!of) {
      const labels = labelText({ result });
      of = { count: attempts.of(labels), seconds: seconds.of(labels) };
      series.set(result, of);
    }
    of.count.value++;
    of.seconds.observe((performance.now() - began) / 1000);
  };
  const decided = (attributes: AuthorizerAttributes, decision: AuthorizerDecision, began: number): void => {
    if (counts(attributes, decision.allowed)) observe(resultOf(decision), began);
  };
  return {
    authorize(attributes) {
      const began = performance.now();
      const answer = authorizer.authorize(attributes);
      if (!(answer instanceof Promise)) {
        decided(attributes, answer, began);
        return answer;
      }
      answer.then(
        (decision) => decided(attributes, decision, began),
        () => observe('error', began),
      );
      return answer;
    },
  };
}

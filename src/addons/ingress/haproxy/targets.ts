import {
  type Backend,
  type Destination,
  type HttpRule,
  type ObjectRef,
  refKey,
  type ServicePort,
  type StreamRoute,
  type Subrequest,
} from '../model/model.ts';
import { actionProblem, backendProblem } from '../model/validate.ts';
import { digest } from './escape.ts';
import {
  httpProfile,
  PLAIN_PROFILE,
  type Profile,
  type Relay,
  relayProfile,
  subrequestProfile,
  tcpProfile,
} from './profile.ts';

/** One HAProxy backend. Routes do not share backends, so HAProxy's counters are per route. */
export interface BackendPlan {
  readonly key: string;
  readonly source: ObjectRef;
  readonly profile: Profile;
  readonly service?: ServicePort;
  readonly fallback?: ServicePort;
  /** Set if it serves subrequests. */
  readonly destination?: Destination;
  /** Its connections are not the route's requests. */
  readonly isRelay?: boolean;
}

/** What HAProxy reaches through an internal socket: a subrequest's destination, or a relay. */
export interface SubrequestTarget {
  readonly name: string;
  readonly backend: BackendPlan;
  readonly isSecure: boolean;
}

/** Where a rule sends requests. The name changes with the contents, so switching to a new target is one map update. */
export interface Target {
  /** "KIND/NAMESPACE/NAME/DIGEST". */
  readonly name: string;
  /** Keys of the targets map: the name, then a prefix of a random number from 10000 to 19999. Includes mirrors. */
  readonly entries: readonly (readonly [string, BackendPlan])[];
  readonly subrequests?: readonly SubrequestTarget[];
  /** Why it answers 500 instead. */
  readonly problem?: string;
}

const DICE = 10_000;

export function httpTarget(rule: HttpRule): Target {
  const problem = actionProblem(rule);
  if (problem) return { ...httpTarget({ source: rule.source, match: rule.match, backends: [] }), problem };
  const mirrors: Target[] = [];
  const subrequests: SubrequestTarget[] = [];
  const relayOf = (backend: Backend): Relay | undefined => {
    const { service, tls, protocol } = backend;
    if (!service || !tls?.altNames) return undefined;
    const key = digest(JSON.stringify([routeOf(rule.source), service, tls, protocol]));
    const relay = { socket: `r${key}`, target: `${routeOf(rule.source)}/${key}` };
    const plan = { key, source: rule.source, profile: relayProfile(backend, relay), service, isRelay: true };
    subrequests.push({ name: relay.target, backend: plan, isSecure: true });
    return relay;
  };
  const target = toTarget(rule.source, rule.backends, (backend) =>
    httpProfile(
      rule,
      backend,
      {
        path: rule.match.path,
        mirrorTarget(filter) {
          const mirror = httpTarget({ source: rule.source, match: rule.match, backends: [filter.backend] });
          mirrors.push(mirror);
          subrequests.push(...(mirror.subrequests ?? []));
          return mirror.name;
        },
        subrequestTarget(request) {
          const subrequest = subrequestTarget(rule.source, request);
          subrequests.push(subrequest);
          return subrequest.name;
        },
      },
      relayOf(backend),
    ),
  );
  const entries = [target, ...mirrors].flatMap((one) => one.entries);
  return subrequests.length > 0 ? { name: target.name, entries, subrequests } : { name: target.name, entries };
}

/** Names of custom resources are DNS subdomains too; this only guards the maps against a faulty source. */
const routeOf = (source: ObjectRef) => refKey(source).replace(/[^\w./-]/g, '_');

function subrequestTarget(source: ObjectRef, { destination, tls }: Subrequest): SubrequestTarget {
  const profile = subrequestProfile(tls);
  const key = digest(JSON.stringify([routeOf(source), profile.id, destination]));
  const service = destination.type === 'Service' ? destination.service : undefined;
  return {
    name: `${routeOf(source)}/${key}`,
    backend: { key, source, profile, service, destination },
    isSecure: !!tls,
  };
}

export function streamTarget({ source, backends }: StreamRoute): Target {
  const problem = backends.map(backendProblem).find(Boolean);
  return { ...toTarget(source, problem ? [] : backends, tcpProfile), problem };
}

function toTarget(source: ObjectRef, backends: readonly Backend[], profileOf: (backend: Backend) => Profile): Target {
  const route = routeOf(source);
  const weighted = backends.filter(({ weight }) => weight !== 0);
  const choices = (weighted.length > 0 ? weighted : [{}]).map((backend: Backend) => {
    const { service, fallback, weight = 1 } = backend;
    const own = profileOf(backend);
    const profile = own.id === PLAIN_PROFILE.id ? PLAIN_PROFILE : own;
    const key = digest(JSON.stringify([route, profile.id, service?.namespace, service?.name, service?.port, fallback]));
    return { weight, plan: { key, source, profile, service, fallback } };
  });
  const name = `${route}/${digest(choices.map(({ weight, plan }) => `${plan.key}=${weight}`).join())}`;
  const total = choices.reduce((sum, { weight }) => sum + weight, 0);
  let sum = 0;
  const entries = choices.flatMap(({ weight, plan }) => {
    const from = Math.round((sum / total) * DICE);
    sum += weight;
    return prefixesOf(from, Math.round((sum / total) * DICE)).map((prefix) => [`${name}/${prefix}`, plan] as const);
  });
  return { name, entries };
}

/** The fewest decimal prefixes that cover DICE + from up to, but not including, DICE + to. */
function prefixesOf(from: number, to: number): string[] {
  const prefixes: string[] = [];
  for (let at = from; at < to; ) {
    let size = DICE;
    while (at % size !== 0 || at + size > to) size /= 10;
    prefixes.push(String((DICE + at) / size));
    at += size;
  }
  return prefixes;
}

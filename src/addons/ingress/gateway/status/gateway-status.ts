import { isIP } from 'node:net';
import { GROUP } from '../api/resources.ts';
import type { Gateway, ListenerSet, ListenerStatus } from '../api/types.ts';
import { type Failure, failure, holds, mergeConditions, type Verdict, warning } from '../translate/conditions.ts';
import type { ResolvedGateway } from '../translate/gateways.ts';
import { type ResolvedListener, tlsOverlap } from '../translate/listeners.ts';
import { loadBalancerAddresses, type Placement, serviceNameOf } from '../translate/placement.ts';
import type { GatewayTranslation } from '../translate/translate.ts';
import { type Observed, problemOf, serves, stampOf } from './observed.ts';

const MAX_ADDRESSES = 16;

interface ListenerState {
  readonly listener: ResolvedListener;
  readonly rejected?: Failure;
  readonly invalid?: Failure;
  readonly unprogrammed?: Failure;
}

/** The Gateway and its ListenerSets, each with its new status. */
export function gatewayStatuses(
  translation: GatewayTranslation,
  placement: Placement,
  observed: Observed,
): { gateway: Gateway; sets: ListenerSet[] } {
  const { gateway } = placement;
  const { object } = gateway;
  const states = gateway.listeners.map((listener) => listenerState(translation, gateway, listener, observed));
  const statesOf = (parent: Gateway | ListenerSet) => states.filter(({ listener }) => listener.parent === parent);
  const listenersOf = (parent: Gateway | ListenerSet) =>
    statesOf(parent).map((state) => listenerStatus(translation, gateway, state, observed));
  const { addresses, unassigned } = addressesOf(placement, observed);

  const sets = gateway.sets.map(({ object: set, rejected }) => {
    const own = statesOf(set);
    const refused = rejected ?? (own.every(({ invalid }) => invalid) ? listenersNotValid(own) : undefined);
    const verdicts = [
      accepted(refused, own),
      holds('Programmed', refused ?? (unassigned && pending(unassigned)) ?? unprogrammed(own)),
    ];
    const conditions = mergeConditions(set.status?.conditions, verdicts, stampOf(set, observed));
    return { refused, set: { ...set, status: { conditions, listeners: listenersOf(set) } } };
  });

  const refused =
    gateway.rejected ?? (states.every(({ rejected }) => rejected) ? listenersNotValid(states) : undefined);
  const programmed = holds(
    'Programmed',
    (refused && failure('Invalid', refused.message)) ?? unassigned ?? unprogrammed(states),
  );
  const verdicts = [
    accepted(refused, statesOf(object)),
    programmed.status === 'True' ? { ...programmed, message: remark(placement, observed) } : programmed,
    holds('ResolvedRefs', gateway.clientKeyPair?.failure ?? unresolvedListeners(statesOf(object))),
    ...warning('InsecureFrontendValidationMode', insecureValidation(object)),
  ];
  const status = {
    addresses: refused
      ? []
      : addresses.slice(0, MAX_ADDRESSES).map((value) => ({ type: isIP(value) ? 'IPAddress' : 'Hostname', value })),
    conditions: mergeConditions(object.status?.conditions, verdicts, stampOf(object, observed)),
    listeners: listenersOf(object),
    attachedListenerSets: object.spec.allowedListeners && sets.filter((one) => !one.refused).length,
  };
  return { gateway: { ...object, status }, sets: sets.map(({ set }) => set) };
}

const pending = ({ message }: Pick<Failure, 'message'>) => failure('Pending', message);

function listenerState(
  translation: GatewayTranslation,
  gateway: ResolvedGateway,
  listener: ResolvedListener,
  { nodes }: Observed,
): ListenerState {
  const { rejected, invalid } = listener;
  if (invalid) return { listener, rejected, invalid, unprogrammed: invalid };
  if (gateway.rejected) return { listener, unprogrammed: failure('Invalid', gateway.rejected.message) };
  const sockets = translation.sockets.get(listener) ?? [];
  if (sockets.length === 0) return { listener, unprogrammed: pending({ message: 'the Gateway has no address' }) };
  // The first socket is the one in the Gateway's addresses.
  const [socket] = sockets;
  if (socket && nodes.some((node) => serves(node, socket))) return { listener };
  for (const node of nodes) {
    const problem = socket && problemOf(node, socket);
    if (!problem) continue;
    const message = `node ${node.node}: ${problem.message}`;
    if (problem.reason === 'ProxyUnavailable') return { listener, unprogrammed: pending({ message }) };
    const cause = failure('Invalid', message);
    const reason = problem.reason === 'Invalid' ? 'UnsupportedValue' : 'PortUnavailable';
    return { listener, rejected: failure(reason, message), invalid: cause, unprogrammed: cause };
  }
  return { listener, unprogrammed: pending({ message: 'no ready node serves the listener yet' }) };
}

function listenerStatus(
  translation: GatewayTranslation,
  gateway: ResolvedGateway,
  { listener, rejected, unprogrammed }: ListenerState,
  observed: Observed,
): ListenerStatus {
  const { parent, spec, kinds, conflict, unresolved } = listener;
  const noConflict: Verdict = { type: 'Conflicted', status: 'False', reason: 'NoConflicts', message: '' };
  const verdicts = [
    holds('Accepted', rejected),
    holds('Programmed', unprogrammed),
    holds('ResolvedRefs', unresolved),
    ...(conflict ? warning('Conflicted', conflict) : [noConflict]),
    ...warning('OverlappingTLSConfig', tlsOverlap(listener, gateway.listeners)),
  ];
  const previous = parent.status?.listeners?.find(({ name }) => name === spec.name)?.conditions;
  return {
    name: spec.name,
    supportedKinds: kinds.map((kind) => ({ group: GROUP, kind })),
    attachedRoutes: [...(translation.attachments.byListener.get(listener)?.values() ?? [])].filter(
      ({ route }) => !route.rejected,
    ).length,
    conditions: mergeConditions(previous, verdicts, stampOf(parent, observed)),
  };
}

function listenersNotValid(states: readonly ListenerState[]): Failure | undefined {
  const causes = states.flatMap(({ listener, invalid }) =>
    invalid ? [`${listener.spec.name}: ${invalid.message}`] : [],
  );
  return causes.length > 0 ? failure('ListenersNotValid', causes.join('; ')) : undefined;
}

function accepted(refused: Failure | undefined, states: readonly ListenerState[]): Verdict {
  return refused ? holds('Accepted', refused) : { ...holds('Accepted'), ...listenersNotValid(states) };
}

/** An object is programmed once some of its listeners are, and none is still waiting. */
function unprogrammed(states: readonly ListenerState[]): Failure | undefined {
  const waiting = states.find((state) => state.unprogrammed && !state.invalid);
  if (waiting) return waiting.unprogrammed;
  const cause = states.every(({ invalid }) => invalid) ? listenersNotValid(states) : undefined;
  return cause && failure('Invalid', cause.message);
}

function unresolvedListeners(states: readonly ListenerState[]): Failure | undefined {
  const names = states.flatMap(({ listener }) => (listener.unresolved ? [listener.spec.name] : []));
  return names.length > 0 ? failure('ListenersNotResolved', `see the listeners ${names.join(', ')}`) : undefined;
}

function insecureValidation({ spec }: Gateway): Failure | undefined {
  const { default: all, perPort = [] } = spec.tls?.frontend ?? {};
  const insecure = [all, ...perPort.map(({ tls }) => tls)].some(
    (tls) => tls?.validation?.mode === 'AllowInsecureFallback',
  );
  return insecure ? failure('ConfigurationChanged', 'clients without a valid certificate are accepted') : undefined;
}

function addressesOf(placement: Placement, observed: Observed): { addresses: string[]; unassigned?: Failure } {
  const { gateway, mode, displaced, service } = placement;
  const { nodes } = observed;
  if (mode === 'nodes') return { addresses: [...new Set(nodes.flatMap(({ addresses }) => addresses))].sort() };
  if (mode === 'static') {
    if (displaced) return { addresses: [], unassigned: displaced };
    const isLocal = (address: string) => /^127\.|^::1$/.test(address) || observed.nodeAddresses.has(address);
    const foreign = gateway.staticAddresses.find((address) => !isLocal(address));
    const message = `${foreign} is neither the address of a node nor a loopback address`;
    const unassigned = foreign === undefined ? undefined : failure('AddressNotUsable', message);
    return { addresses: gateway.staticAddresses.filter(isLocal), unassigned };
  }
  const isBalanced = service?.spec?.type === 'LoadBalancer';
  const addresses = isBalanced ? loadBalancerAddresses(service) : [...(service?.spec?.clusterIPs ?? [])];
  if (addresses.length > 0) return { addresses };
  const message = serviceProblem(placement, observed) ?? `Service ${serviceNameOf(gateway.object)} has no address yet`;
  // Without a valid listener there is no Service, and the listeners say why.
  const isWanted = gateway.listeners.some(({ invalid }) => !invalid);
  return { addresses, unassigned: isWanted ? failure('AddressNotAssigned', message) : undefined };
}

function serviceProblem({ gateway: { object }, serviceNameTaken }: Placement, observed: Observed): string | undefined {
  const error = serviceNameTaken
    ? 'it belongs to someone else; rename it or the Gateway'
    : observed.serviceErrors.get(object.metadata.uid);
  return error && `cannot write Service ${serviceNameOf(object)}: ${error}`;
}

function remark(placement: Placement, observed: Observed): string {
  const moved = placement.displaced && `${placement.displaced.message}, so this Gateway has its Service's address`;
  return [moved, serviceProblem(placement, observed)].filter(Boolean).join('; ');
}

import { hostnameCovers } from '../../model/hostnames.ts';
import type { ServerTls } from '../../model/model.ts';
import { GROUP } from '../api/resources.ts';
import type { FrontendTls, Gateway, ListenerSet, ListenerSpec } from '../api/types.ts';
import { type Failure, failure } from './conditions.ts';
import type { Input } from './input.ts';
import { firstFailure, resolveCaBundle, resolveKeyPair, selectorFailure } from './references.ts';

/** A listener of a Gateway or ListenerSet, with its references resolved. */
export interface ResolvedListener {
  readonly parent: Gateway | ListenerSet;
  readonly spec: ListenerSpec;
  /** The kinds of routes that may attach. */
  readonly kinds: readonly string[];
  readonly tls?: ServerTls;
  /** Why it is not accepted. */
  readonly rejected?: Failure;
  readonly conflict?: Failure;
  readonly unresolved?: Failure;
  /** Why it cannot be served. Set for rejected listeners too. */
  readonly invalid?: Failure;
}

const ROUTE_KINDS = new Map([
  ['HTTP', ['HTTPRoute', 'GRPCRoute']],
  ['HTTPS', ['HTTPRoute', 'GRPCRoute']],
  ['TLS', ['TLSRoute']],
  ['TCP', ['TCPRoute']],
  ['UDP', ['UDPRoute']],
]);

export function resolveListener(
  input: Input,
  gateway: Gateway,
  parent: Gateway | ListenerSet,
  spec: ListenerSpec,
): ResolvedListener {
  const possible = ROUTE_KINDS.get(spec.protocol) ?? [];
  const wanted = spec.allowedRoutes?.kinds ?? [];
  const isPossible = ({ group = GROUP, kind }: (typeof wanted)[number]) => group === GROUP && possible.includes(kind);
  const kinds = wanted.length > 0 ? [...new Set(wanted.filter(isPossible).map(({ kind }) => kind))] : possible;
  const wrongKind = wanted.find((kind) => !isPossible(kind));
  const kindFailure =
    wrongKind && failure('InvalidRouteKinds', `a listener for ${spec.protocol} cannot serve ${wrongKind.kind}`);
  const security = terminatesTls(spec) ? resolveTls(input, gateway, parent, spec) : {};
  const rejected = specFailure(spec) ?? security.rejected;
  const cause = rejected ?? (terminatesTls(spec) && !security.tls ? security.unresolved : undefined);
  const invalid = cause && failure('Invalid', cause.message);
  return { parent, spec, kinds, tls: security.tls, rejected, unresolved: security.unresolved ?? kindFailure, invalid };
}

const usesTls = ({ protocol }: ListenerSpec) => protocol === 'HTTPS' || protocol === 'TLS';
const terminatesTls = (spec: ListenerSpec) => usesTls(spec) && spec.tls?.mode !== 'Passthrough';

function specFailure(spec: ListenerSpec): Failure | undefined {
  if (!ROUTE_KINDS.has(spec.protocol)) {
    return failure('UnsupportedProtocol', `protocol ${spec.protocol} is not HTTP, HTTPS, TLS, TCP or UDP`);
  }
  const [option] = Object.keys(spec.tls?.options ?? {});
  if (option !== undefined) return failure('UnsupportedValue', `TLS option ${option} is not supported; remove it`);
  if (spec.protocol === 'HTTPS' && !terminatesTls(spec)) {
    return failure('UnsupportedValue', 'an HTTPS listener must terminate TLS; use protocol TLS for passthrough');
  }
  return selectorFailure(spec.allowedRoutes?.namespaces);
}

export function clientValidationOf({ spec }: Gateway, port: number): FrontendTls['validation'] {
  const frontend = spec.tls?.frontend;
  return (frontend?.perPort?.find((entry) => entry.port === port)?.tls ?? frontend?.default)?.validation;
}

function resolveTls(
  input: Input,
  gateway: Gateway,
  parent: Gateway | ListenerSet,
  spec: ListenerSpec,
): Pick<ResolvedListener, 'tls' | 'rejected' | 'unresolved'> {
  const keyPairs = (spec.tls?.certificateRefs ?? []).map((ref) =>
    resolveKeyPair(input, parent, ref, 'InvalidCertificateRef'),
  );
  const certificates = keyPairs.flatMap(({ value }) => (value ? [{ keyPair: value }] : []));
  const validation = spec.protocol === 'HTTPS' ? clientValidationOf(gateway, spec.port) : undefined;
  const ca = validation && resolveCaBundle(input, gateway, validation.caCertificateRefs, 'InvalidCACertificateKind');
  const none = keyPairs.length === 0 ? failure('InvalidCertificateRef', 'tls.certificateRefs is empty') : undefined;
  const unresolved = none ?? firstFailure(keyPairs) ?? ca?.failure;
  if (ca?.pem === '') {
    return {
      unresolved,
      rejected: failure('NoValidCACertificate', ca.failure?.message ?? 'caCertificateRefs is empty'),
    };
  }
  const clientValidation = ca && { caPem: ca.pem, optional: validation?.mode === 'AllowInsecureFallback' };
  return { unresolved, tls: certificates.length > 0 ? { certificates, clientValidation } : undefined };
}

export const transportOf = ({ protocol }: ListenerSpec): 'TCP' | 'UDP' => (protocol === 'UDP' ? 'UDP' : 'TCP');

export const portKey = (spec: ListenerSpec): string => `${transportOf(spec).toLowerCase()}-${spec.port}`;

export const canSharePort = (a: ListenerSpec, b: ListenerSpec): boolean =>
  (usesTls(a) && usesTls(b)) || (a.protocol === 'HTTP' && b.protocol === 'HTTP');

export const hostnamesOverlap = (a: ListenerSpec, b: ListenerSpec): boolean =>
  hostnameCovers(a.hostname, b.hostname) || hostnameCovers(b.hostname, a.hostname);

function conflictBetween(own: ListenerSpec, other: ListenerSpec): Failure | undefined {
  if (portKey(own) !== portKey(other)) return undefined;
  if (!canSharePort(own, other)) {
    return failure('ProtocolConflict', `listener ${other.name} uses port ${own.port} for ${other.protocol}`);
  }
  if (own.hostname !== other.hostname) return undefined;
  return failure('HostnameConflict', `listener ${other.name} has the same port and hostname`);
}

/** Rejects the listeners of one object that conflict with each other or with `earlier`, those of older objects. */
export function rejectConflicts(
  listeners: readonly ResolvedListener[],
  earlier: readonly ResolvedListener[],
): ResolvedListener[] {
  const remaining = rejectAgainst(listeners, earlier);
  return rejectAgainst(remaining, remaining);
}

function rejectAgainst(
  listeners: readonly ResolvedListener[],
  others: readonly ResolvedListener[],
): ResolvedListener[] {
  // A listener with a bad certificate keeps its claim, or a ListenerSet could take over its hostname.
  const hasClaim = ({ spec, conflict }: ResolvedListener) => ROUTE_KINDS.has(spec.protocol) && !conflict;
  const rivals = others.filter(hasClaim);
  return listeners.map((listener) => {
    for (const rival of hasClaim(listener) ? rivals : []) {
      const conflict = rival !== listener && conflictBetween(listener.spec, rival.spec);
      if (conflict) return { ...listener, conflict, rejected: conflict, invalid: conflict };
    }
    return listener;
  });
}

/** Clients may reuse a connection across such listeners. They get 421, and connect again. */
export function tlsOverlap(listener: ResolvedListener, all: readonly ResolvedListener[]): Failure | undefined {
  if (!listener.tls || listener.invalid) return undefined;
  const { spec } = listener;
  const other = all.find(
    (one) =>
      one !== listener && one.tls && !one.invalid && one.spec.port === spec.port && hostnamesOverlap(spec, one.spec),
  );
  return other && failure('OverlappingHostnames', `the hostname overlaps with that of listener ${other.spec.name}`);
}

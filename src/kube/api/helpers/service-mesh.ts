// How a service mesh changes a pod's connections. Each mesh marks the pods that it has captured.
import type { Pod } from '../core/v1.gen.ts';

/** Between two pods of Istio's ambient mesh, every TCP connection runs in a tunnel (HBONE) to this port. */
export const AMBIENT_TUNNEL_PORT = 15_008;

export const isInAmbientMesh = (pod: Pod | undefined): boolean =>
  pod?.metadata.annotations?.['ambient.istio.io/redirection'] === 'enabled';

export function meshOf(pod: Pod | undefined): 'Istio' | 'Linkerd' | undefined {
  const annotations = pod?.metadata.annotations ?? {};
  if (isInAmbientMesh(pod) || 'sidecar.istio.io/status' in annotations) return 'Istio';
  return 'linkerd.io/proxy-version' in annotations ? 'Linkerd' : undefined;
}

/** The port that NetworkPolicies see instead of the destination's, if the connection is tunnelled. */
export const tunnelPortOf = (from: Pod | undefined, to: Pod | undefined, protocol: string): number | undefined =>
  protocol === 'TCP' && isInAmbientMesh(from) && isInAmbientMesh(to) ? AMBIENT_TUNNEL_PORT : undefined;

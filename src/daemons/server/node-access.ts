import { createConnector } from '../../control-plane/apiserver/exports.ts';
import { nodes, pods } from '../../kube/api/core/v1.gen.ts';
import { isKind } from '../../kube/api/machinery/object-ref.ts';
import type { KubeObject, ResourceType } from '../../kube/api/machinery/resource.ts';
import type { NodeConnector } from '../../kube/component-base/node-connector.ts';
import type { FindPodTunnel } from '../../kube/component-base/node-tunnel.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { TunnelServer } from '../../node/tunnel/exports.ts';
import type { ControlPlane } from './control-plane.ts';
import type { ServerIdentity } from './identity.ts';
import { kubeletConnector, podTunnels } from './kubelets.ts';

/** The server's ways to kubelets and pods, through the tunnels that nodes open. */
export class NodeAccess {
  readonly tunnels: TunnelServer;
  readonly podTunnel: FindPodTunnel;
  readonly kubelets: NodeConnector;
  /** Absent while the API server starts, which already needs `podTunnel`. */
  #plane: ControlPlane | undefined;

  constructor({ keeper }: ServerIdentity, clock: Clock) {
    this.tunnels = new TunnelServer(clock);
    const tunnel = (node: string) => this.tunnels.find(node);
    this.podTunnel = podTunnels((namespace, name) => this.#find(pods, namespace, name), tunnel);
    this.kubelets = kubeletConnector({
      tunnel,
      node: (name) => this.#find(nodes, '', name),
      isRevoked: (certificate) => this.#plane?.revocation.nodes.refusesCertificate(certificate) ?? true,
      credentials: () => ({ certificateAuthority: keeper.current.caBundle, client: keeper.current.kubeletClient }),
    });
  }

  /** Starts looking nodes and pods up in `plane`, and returns its handler of logs, exec and proxies. */
  connect(plane: ControlPlane): ReturnType<typeof createConnector> {
    const { tunnels, kubelets, podTunnel } = this;
    this.#plane = plane;
    return createConnector({
      ...plane,
      nodes: kubelets,
      tunnels: { accept: tunnels.accept.bind(tunnels), ofPod: podTunnel },
    });
  }

  #find<T extends KubeObject>(type: ResourceType<T>, namespace: string, name: string): T | undefined {
    const object = this.#plane?.core.objects.get(type.group, type.version, type.resource, namespace, name);
    return object && isKind(object, type) ? object : undefined;
  }
}

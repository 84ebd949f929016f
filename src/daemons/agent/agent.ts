import { addons } from '../../addons/catalog.ts';
import { followAddons, nodeParts } from '../../addons/manager/exports.ts';
import { agentNodes } from '../../kube/client/agent-nodes.ts';
import type { ClusterVersion } from '../../kube/client/cluster-version.ts';
import { createEventRecorder } from '../../kube/client/recorder.ts';
import { ComponentManager, type Running } from '../../kube/component-base/component.ts';
import { dnsServiceIP } from '../../kube/component-base/service-addresses.ts';
import { realClock } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';
import { exemptFromProxy } from '../../lib/net/proxy/current.ts';
import { checkRange } from '../../machine/config/addressing/ip-range.ts';
import { checkNode } from '../../machine/lifecycle/exports.ts';
import { followRequests } from '../../machine/membership/cluster-settings/exports.ts';
import { clusterPaths } from '../../machine/state/data-dir/paths.ts';
import { followNodeAddresses } from '../../machine/state/data-dir/proxy-exceptions.ts';
import { loadKubeletConfig, loadProviders, nodeReference, zPageFeatures } from '../../node/kubelet/exports.ts';
import { addonFiles } from './addon-files.ts';
import { connectAgent } from './context.ts';
import { NodeHealth } from './node-health.ts';
import { startNodeKubelet } from './node-kubelet.ts';
import { startNodeNetwork } from './node-network.ts';
import { startNodePolicy } from './node-policy.ts';
import { prepareNodeRuntime, startRuntimeWhileHeld } from './node-runtime.ts';
import type { AgentFlags } from './options.ts';
import { forwardPorts } from './port-forwards.ts';
import { effectiveProxyFlags } from './proxy-flags.ts';
import { startNodeTunnels } from './tunnel.ts';

/** Starts a node: pod network, Service proxy, NetworkPolicy, add-ons and kubelet. `stop` leaves containers and rules in place. */
export async function startAgent(options: AgentFlags & { readonly log: Logger }): Promise<Running> {
  checkNode();
  if (options.serviceClusterIpRange !== undefined)
    checkRange(options.serviceClusterIpRange, 'service-cluster-ip-range');
  if (options.clusterCidr !== undefined) checkRange(options.clusterCidr, 'cluster-cidr');
  const kubelet = { ...loadKubeletConfig(options), credentialProviders: loadProviders(options) };
  for (const warning of kubelet.warnings) options.log.warn(warning);
  const flags = {
    ...options,
    resolvConf: kubelet.config.resolvConf || undefined,
    containerRuntimeEndpoint: kubelet.config.containerRuntimeEndpoint || undefined,
  };
  return ComponentManager.run(async (manager) => {
    const local = { ...flags, paths: clusterPaths(flags.dataDir), clock: realClock };
    const earlyRuntime = await startRuntimeWhileHeld(local, kubelet.config, manager);
    const context = await connectAgent(flags, options.log, manager);
    const externalPodNetwork = context.networkSettings.disabled.includes('pod-network');
    // The restart loop then starts an agent that is not held.
    if (earlyRuntime && earlyRuntime.externalPodNetwork !== externalPodNetwork)
      throw new Error("the cluster's setting --disable pod-network differs from this machine's");
    const addonsReady = Promise.withResolvers<void>();
    // The kubelet learns the cluster's version.
    let version: ClusterVersion | undefined;
    const inspectedProxy = () => ({
      ...zPageFeatures(kubelet.config, version),
      flags: () => effectiveProxyFlags(context),
    });
    const network = manager.add(
      'network',
      await startNodeNetwork({
        ...context,
        kubeletPort: kubelet.config.port,
        addonsReady: addonsReady.promise,
        inspectedProxy,
      }),
    );
    const policy = await startNodePolicy(context, network.pods, manager);
    context.informers.start();
    const { nodeName, clusterCidr, serviceClusterIpRange, clusterDomain, resolvConf, metrics } = context;
    // A joined node has learnt these from the server.
    exemptFromProxy(clusterCidr, serviceClusterIpRange, `.${clusterDomain}`);
    manager.add(
      'proxy-exceptions',
      followNodeAddresses(context.paths.dataDir, () => agentNodes(context.informers), context),
    );
    const setDnsServer: typeof network.setDnsServer = (server) => {
      policy?.setDnsServiceIPs(server ? [dnsServiceIP(serviceClusterIpRange)] : []);
      return network.setDnsServer(server);
    };
    const recorder = manager.add(
      'add-on events',
      createEventRecorder({ ...context, component: 'skiff-agent', host: nodeName, random: Math.random }),
    );
    const health = new NodeHealth();
    const parts = nodeParts(addons, {
      ...addonFiles(context),
      nodeName,
      clusterCidr,
      serviceClusterIpRange,
      clusterDomain,
      resolvConf,
      metrics,
      setDnsServer,
      warn: (reason, message) => recorder.event(nodeReference(nodeName), 'Warning', reason, message),
      addCheck: health.addCheck,
      reservePorts: network.reservePorts,
    });
    addonsReady.resolve(manager.add('addons', followAddons({ ...context, addons, parts })).ready);
    await forwardPorts(context, manager);
    manager.add('tunnels', startNodeTunnels(context));
    const runtime = earlyRuntime ?? (await prepareNodeRuntime(context, kubelet.config, externalPodNetwork, manager));
    version = await startNodeKubelet(context, kubelet, runtime, network, policy, health, manager);
    manager.add('machine-requests', followRequests({ ...context, nodes: agentNodes(context.informers) }));
    return manager;
  });
}

import { parseIngressReport } from '../../../kube/api/contracts/ingress-status.ts';
import { configmaps } from '../../../kube/api/core/v1.gen.ts';
import type { NodeAddonContext } from '../../../kube/component-base/addon.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { localAddresses } from '../../../lib/net/local-addresses.ts';
import { run } from '../../../lib/process/run.ts';
import { Haproxy } from '../haproxy/haproxy.ts';
import { groupListeners, listenerProblem, type Socket } from '../model/sockets.ts';
import type { SourceDefinition } from '../model/source.ts';
import { EndpointCache } from '../state/endpoint-cache.ts';
import { type Loop, startLoop } from '../state/loop.ts';
import { encodeReport, type ProxyReport, STATUS, type StatusWatch, sourcesIn } from '../state/status.ts';
import { Translator } from '../state/translator.ts';
import { yieldToLoadBalancers } from './load-balancer-ports.ts';
import { MetricsEndpoint } from './metrics-endpoint.ts';
import { privateTableOf, proxyDirOf, udpTableOf } from './names.ts';
import { NodeNetwork } from './network.ts';
import { PrivatePorts } from './private-ports.ts';
import { reserveSockets, retainedSockets } from './reserve-sockets.ts';
import { checkServing } from './serving-check.ts';
import { UdpProxy } from './udp.ts';

/**
 * Polls for changes without events: a port that becomes free, HAProxy being installed, rules lost in a firewall reload.
 */
const RECHECK_MS = 5000;

const nodeAddresses = () => new Set(localAddresses());

/** Keeps the node's HAProxy and UDP rules in step with the routes. `stop` leaves both serving; `retire` ends that. */
export function startDataPlane(
  context: NodeAddonContext,
  definitions: readonly SourceDefinition[],
  status: StatusWatch,
): Loop & { retire(): Promise<void> } {
  const { client, clock, log, nodeName } = context;
  const loop = startLoop(context, 'ingress-proxy', reconcile);
  const translator = new Translator({ ...context, changed: loop.trigger }, definitions);
  const endpoints = new EndpointCache({ ...context, changed: loop.trigger }, translator.services);
  const haproxy = new Haproxy({
    dir: proxyDirOf(context),
    accessLogFile: context.logFile(),
    clock,
    log,
    restart: () => loop.trigger(),
    onFailure: (cause) => context.warn?.('IngressProxyExited', `HAProxy has stopped (${cause}) and is being restarted`),
  });
  const network = new NodeNetwork({
    clock,
    clusterCidr: context.clusterCidr,
    services: () => translator.services.store.list(),
    changed: loop.trigger,
  });
  const udp = new UdpProxy(udpTableOf(context), run, localAddresses);
  const privatePorts = new PrivatePorts(privateTableOf(context), run);
  /** Pods behind another proxy, and the API servers' Service proxy, connect to endpoints. */
  const directClients = () => [
    ...context.clusterCidr.split(','),
    ...endpoints.lookup({ namespace: 'default', name: 'kubernetes', port: 443 }, 'TCP').map(({ address }) => address),
  ];
  const metrics = new MetricsEndpoint(() => haproxy.metrics(), log);
  let verifiedAt = clock.now();
  let lastFailure = '';
  let served: readonly Socket[] = [];
  const removeCheck = context.addCheck?.(() => checkServing(served, () => haproxy.listeningPorts()));

  /** A failure is reported on the listeners, and does not affect the other proxy. */
  async function attempt(sockets: readonly Socket[], apply: () => Promise<ProxyReport>): Promise<ProxyReport> {
    try {
      return await apply();
    } catch (error) {
      const message = messageOf(error);
      if (message !== lastFailure) log.warn({ error: message }, 'failed to apply routes, trying again');
      lastFailure = message;
      const listeners = sockets.flatMap((socket) => socket.listeners);
      return { sockets: [], problems: listeners.map((one) => listenerProblem(one, 'ProxyUnavailable', message)) };
    }
  }

  async function reconcile(): Promise<void> {
    const sources = sourcesIn(status.get());
    const result = sources.length > 0 && (await translator.translate(sources));
    if (!result || !endpoints.slices.synced) return;
    const { settings, bySource } = result;
    const grouped = groupListeners([...bySource.values()].flatMap(({ listeners }) => listeners));
    const free = yieldToLoadBalancers(grouped.sockets, translator.services.store.list(), nodeAddresses);
    const last = parseIngressReport(status.get()?.data?.[nodeName] ?? '');
    const held = new Set([...(last?.sockets ?? []), ...(last?.retained ?? [])]);
    const reserved = await reserveSockets(free.sockets, held, context.reservePorts);
    const { tcp = [], datagram = [] } = Object.groupBy(reserved.sockets, ({ kind }) =>
      kind === 'UDP' ? 'datagram' : 'tcp',
    );
    if (clock.now() - verifiedAt >= RECHECK_MS) {
      verifiedAt = clock.now();
      await Promise.all([udp.verify(), privatePorts.verify()]);
    }
    const closed = tcp.flatMap(({ port, listeners }) => (listeners.some(({ isPrivate }) => isPrivate) ? port : []));
    const reports = await Promise.all([
      attempt(tcp, () =>
        privatePorts.guard(closed, directClients(), () =>
          haproxy.apply({
            sockets: tcp,
            endpoints: endpoints.lookup,
            network,
            accessLog: settings.accessLog,
            directClients: directClients(),
          }),
        ),
      ),
      attempt(datagram, () => udp.apply(datagram, endpoints.lookup)),
    ]);
    // After a failed reload, the previous process should go on serving.
    if (!reports[0].problems.some(({ reason }) => reason === 'ProxyUnavailable'))
      served = tcp.filter(({ key }) => reports[0].sockets.includes(key));
    metrics.listen(settings.metricsAddress);
    const sockets = [...reports.flatMap((report) => report.sockets), ...reserved.remote.map(({ key }) => key)];
    if (datagram.length > 0 || closed.length > 0 || sockets.length < free.sockets.length) loop.trigger(RECHECK_MS);
    const problems = [settings, grouped, free, reserved, ...reports].flatMap((part) => part.problems);
    const report = encodeReport({ sockets, problems }, retainedSockets(grouped.sockets, held, sockets));
    const current = status.get();
    if (!current || current.data?.[nodeName] === report) return;
    await client
      .resource(configmaps)
      .patch(STATUS.namespace, STATUS.name, { type: 'merge', body: { data: { [nodeName]: report } } });
  }

  return {
    trigger: loop.trigger,
    async stop() {
      removeCheck?.();
      haproxy.detach();
      await loop.stop();
      metrics.listen(undefined);
      endpoints.stop();
      await translator.stop();
    },
    async retire() {
      await privatePorts.guard([], [], () =>
        haproxy.apply({ sockets: [], endpoints: endpoints.lookup, network, accessLog: false }),
      );
      await udp.apply([], endpoints.lookup);
      await context.reservePorts([]);
    },
  };
}

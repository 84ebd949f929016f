import { configmaps, type Node, nodes } from '../../../kube/api/core/v1.gen.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { type PolicyRule, rolebindings, roles } from '../../../kube/api/rbac/v1.gen.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { familyOf } from '../../../lib/net/ip.ts';
import type { NodeReport, SourceDefinition, Translation } from '../model/source.ts';
import { type Loop, startLoop } from '../state/loop.ts';
import { reportsIn, SOURCES_KEY, STATUS, type StatusWatch } from '../state/status.ts';
import { Translator } from '../state/translator.ts';
import { GRANT_SELECTION, grantRules, syncGrants } from './grants.ts';

const addressesOf = ({ status }: Node, wanted: string): string[] =>
  (status.addresses ?? []).flatMap(({ type, address }) => (type === wanted ? address : []));

/** Translates on the leader in order to tell nodes what to run, let them read what routes refer to, and write statuses. */
export function startController(
  context: AddonContext,
  definitions: readonly SourceDefinition[],
  { status, activeSources }: { readonly status: StatusWatch; readonly activeSources: () => readonly string[] },
): Loop {
  const { client, informers } = context;
  const nodeInformer = informers.informer(nodes);
  let translations: readonly Translation[] = [];
  let wantedGrants: Map<string, PolicyRule[]> | undefined;

  // Separate loops, so that thousands of status writes or one failing namespace do not delay new routes.
  const grants = startLoop(context, 'ingress-grants', async () => wantedGrants && syncGrants(client, wantedGrants));
  const statuses = startLoop(context, 'ingress-status', async () => {
    if (!nodeInformer.synced) return statuses.trigger(100);
    const reports = nodeReports();
    const results = await Promise.allSettled(translations.map((translation) => translation.writeStatus(reports)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  });
  const main = startLoop(context, 'ingress-controller', reconcile);
  const translator = new Translator({ ...context, changed: main.trigger }, definitions);

  async function reconcile(): Promise<void> {
    // The nodes' watch events are sent first, so that nodes and leader translate at the same time.
    await timeSlices.request.next();
    const result = await translator.translate(activeSources());
    if (!result) return;
    const serving = [...result.bySource].flatMap(([name, { listeners }]) => (listeners.length > 0 ? name : []));
    const rules = grantRules(
      serving.length > 0 ? { secrets: translator.secrets.names, configmaps: translator.configMaps.names } : {},
    );
    if (!wantedGrants || !deepEqual([...rules], [...wantedGrants])) grants.trigger();
    wantedGrants = rules;
    translations = [...result.bySource.values()];
    statuses.trigger();
    await publish(serving.join());
  }

  async function publish(sources: string): Promise<void> {
    const api = client.resource(configmaps);
    const current = status.get();
    if (!sources) return current && api.delete(STATUS.namespace, STATUS.name);
    if (!current)
      return void (await api.create(STATUS.namespace, {
        metadata: { name: STATUS.name },
        data: { [SOURCES_KEY]: sources },
      }));
    const isGone = (key: string) => key !== SOURCES_KEY && nodeInformer.synced && !nodeInformer.store.get('', key);
    const gone = Object.keys(current.data ?? {}).filter(isGone);
    if (gone.length === 0 && current.data?.[SOURCES_KEY] === sources) return;
    const data = { ...Object.fromEntries(gone.map((key) => [key, null])), [SOURCES_KEY]: sources };
    await api.patch(STATUS.namespace, STATUS.name, { type: 'merge', body: { data } });
  }

  function nodeReports(): NodeReport[] {
    const reports = [...reportsIn(status.get())].sort(([a], [b]) => a.localeCompare(b));
    const ready = reports.flatMap(([name, report]) => {
      const node = nodeInformer.store.get('', name);
      return node && isNodeReady(node) ? [{ node, report }] : [];
    });
    // Private addresses beside public ones would end up in public DNS records.
    const external = new Set(ready.flatMap(({ node }) => addressesOf(node, 'ExternalIP')).map(familyOf));
    return ready.map(({ node, report }) => {
      const internal = addressesOf(node, 'InternalIP').filter((address) => !external.has(familyOf(address)));
      return { node: node.metadata.name, addresses: [...addressesOf(node, 'ExternalIP'), ...internal], ...report };
    });
  }

  const onGrant = { onUpdate: () => grants.trigger(), onDelete: () => grants.trigger() };
  const removers = [
    informers.informer(roles, GRANT_SELECTION).addHandler(onGrant),
    informers.informer(rolebindings, GRANT_SELECTION).addHandler(onGrant),
    nodeInformer.addHandler({
      onAdd: () => statuses.trigger(),
      onDelete: () => main.trigger(),
      onUpdate(before, node) {
        if (isNodeReady(before) !== isNodeReady(node) || !deepEqual(before.status.addresses, node.status.addresses))
          statuses.trigger();
      },
    }),
  ];
  return {
    trigger: main.trigger,
    async stop() {
      for (const remove of removers) remove();
      await Promise.all([main.stop(), grants.stop(), statuses.stop()]);
      await translator.stop();
    },
  };
}

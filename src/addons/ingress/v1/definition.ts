import { configmaps, services } from '../../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../../kube/api/discovery/v1.gen.ts';
import { type IngressClass, ingressclasses, ingresses } from '../../../kube/api/networking/v1.gen.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import type { Timer } from '../../../lib/async/clock.ts';
import type { SourceDefinition } from '../model/source.ts';
import { startLoop } from '../state/loop.ts';
import { CLASS_NAME, isOwnClass, ownClassLookup, STAND_IN } from './classes/class.ts';
import { isStarting } from './classes/controller-start.ts';
import { HAND_OVER, RETURN_DELAY_MS } from './classes/hand-over.ts';
import { keepClass } from './classes/keep-class.ts';
import { traefikTypes } from './classes/traefik-resources.ts';
import { watchUnserved } from './unserved.ts';

const apiGroups = ['networking.k8s.io'];

export const ingressSource: SourceDefinition = {
  name: 'ingress',
  readRules: [
    { apiGroups, resources: ['ingresses', 'ingressclasses', 'networkpolicies'], verbs: ['list', 'watch'] },
    { apiGroups: ['traefik.io'], resources: traefikTypes.map(({ resource }) => resource), verbs: ['list', 'watch'] },
    { apiGroups: ['apiextensions.k8s.io'], resources: ['customresourcedefinitions'], verbs: ['list', 'watch'] },
  ],
  leaderRules: [
    { apiGroups, resources: ['ingresses/status'], verbs: ['update'] },
    { apiGroups, resources: ['ingressclasses'], verbs: ['create'] },
    {
      apiGroups,
      resources: ['ingressclasses'],
      resourceNames: [CLASS_NAME, STAND_IN.name],
      verbs: ['patch', 'delete'],
    },
    { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list', 'watch'] },
    { apiGroups: [''], resources: ['events'], verbs: ['create', 'patch', 'update'] },
  ],
  watch,
  start: async (context) => (await import('./source.ts')).startIngressSource(context),
  cleanUp,
};

/** Keeps Skiff's IngressClass, and activates the source with its first Ingress. */
function watch(context: AddonContext, setActive: (active: boolean) => void): Running {
  const classInformer = context.informers.informer(ingressclasses);
  const ingressInformer = context.informers.informer(ingresses);
  const records = context.informers.informer(configmaps, {
    namespace: HAND_OVER.namespace,
    fieldSelector: `metadata.name=${HAND_OVER.name}`,
  });
  // Once active the source stays active, so that it can clear the status of its last Ingress.
  let active = false;
  let timer: Timer | undefined;
  const loop = startLoop(context, 'ingress-class', async () => {
    if (!classInformer.synced || !ingressInformer.synced || !records.synced) return;
    const classes = classInformer.store.list();
    active ||= ingressInformer.store.list().some(ownClassLookup(classes));
    setActive(active);
    const handOver = records.store.get(HAND_OVER.namespace, HAND_OVER.name);
    const now = context.clock.now();
    const untilReturn = Math.min(Number(handOver?.data?.returnsAt) - now, RETURN_DELAY_MS);
    timer?.stop();
    if (untilReturn > 0) timer = context.clock.after(untilReturn, () => loop.trigger());
    await keepClass(context.client, {
      classes,
      ingresses: ingressInformer.store.list(),
      handOver,
      now,
      isStarting: waitsFor,
    });
  });
  let followsEndpoints = false;
  /** Only a hand-over needs Services and their endpoints here. */
  const waitsFor = (target: IngressClass): boolean => {
    const [all, slices] = [context.informers.informer(services), context.informers.informer(endpointslices)];
    if (!followsEndpoints) {
      followsEndpoints = true;
      const onChange = () =>
        records.store.get(HAND_OVER.namespace, HAND_OVER.name)?.data?.state === 'requested' && loop.trigger();
      const handler = { onAdd: onChange, onUpdate: onChange, onDelete: onChange };
      removers.push(all.addHandler(handler), slices.addHandler(handler));
      Promise.all([all.hasSynced, slices.hasSynced]).then(onChange, () => {});
    }
    return !all.synced || !slices.synced || isStarting(target, all.store.list(), slices.store.list());
  };
  const unserved = watchUnserved(context);
  const onClass = () => loop.trigger();
  const onIngress = () => active || loop.trigger();
  const removers = [
    classInformer.addHandler({ onAdd: onClass, onUpdate: onClass, onDelete: onClass }),
    records.addHandler({ onAdd: onClass, onUpdate: onClass, onDelete: onClass }),
    ingressInformer.addHandler({ onAdd: onIngress, onUpdate: onIngress }),
  ];
  Promise.all([classInformer.hasSynced, ingressInformer.hasSynced, records.hasSynced]).then(onClass, () => {});
  return {
    async stop() {
      for (const remove of removers) remove();
      await Promise.all([loop.stop(), unserved.stop()]);
      timer?.stop();
    },
  };
}

async function cleanUp({ client }: AddonContext): Promise<void> {
  const classes = (await client.resource(ingressclasses).list('')).items;
  const { items } = await client.resource(ingresses).list('');
  for (const ingress of items.filter(ownClassLookup(classes))) {
    if (ingress.status.loadBalancer.ingress)
      await client.resource(ingresses).updateStatus({ ...ingress, status: { loadBalancer: {} } });
  }
  if (classes.some((one) => one.metadata.name === CLASS_NAME && isOwnClass(one))) {
    await client.resource(ingressclasses).delete('', CLASS_NAME);
  }
}

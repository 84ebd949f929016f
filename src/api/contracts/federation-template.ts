import type { KubeObject } from '../machinery/resource.ts';

/** Marks an object on a federation hub that runs in member clusters instead. */
export const TEMPLATE_LABEL = 'federation.skiff.dev/template';

/** GROUP/KIND of what the hub's own controllers would act on. Only these kinds carry the label. */
export const runnableKinds: ReadonlySet<string> = new Set([
  ...['Pod', 'ReplicationController', 'Service', 'PersistentVolumeClaim'].map((kind) => `/${kind}`),
  ...['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet'].map((kind) => `apps/${kind}`),
  'batch/Job',
  'batch/CronJob',
  'networking.k8s.io/Ingress',
  'autoscaling/HorizontalPodAutoscaler',
]);

/** The hub leaves such an object alone. Controllers need not ask: `startReconciler` skips it. */
export const isFederationTemplate = ({ metadata }: KubeObject): boolean => metadata.labels?.[TEMPLATE_LABEL] === 'true';

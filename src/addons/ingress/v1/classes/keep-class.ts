import { type ConfigMap, configmaps } from '../../../../kube/api/core/v1.gen.ts';
import { isAlreadyExists, isNotFound, isReason } from '../../../../kube/api/machinery/errors.ts';
import { type Ingress, type IngressClass, ingressclasses } from '../../../../kube/api/networking/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import { CLASS_NAME, CONTROLLER_NAME, defaultChange, newClassAnnotations } from './class.ts';
import { decodeHandOver, encodeHandOver, HAND_OVER, type HandOverStep, nextStep } from './hand-over.ts';

interface Observed {
  readonly classes: readonly IngressClass[];
  readonly ingresses: readonly Ingress[];
  readonly handOver: ConfigMap | undefined;
  readonly now: number;
  readonly isStarting: (target: IngressClass) => boolean;
}

/** Makes at most one write, whose event leads to the next call. */
export async function keepClass(
  client: Client,
  { classes, ingresses, handOver, now, isStarting }: Observed,
): Promise<void> {
  const step = handOver && nextStep(decodeHandOver(handOver), classes, now, isStarting);
  if (step) return takeStep(client, handOver, step).catch(unlessOutdated);
  const api = client.resource(ingressclasses);
  const own = classes.find(({ metadata }) => metadata.name === CLASS_NAME);
  if (!own) {
    const metadata = { name: CLASS_NAME, annotations: newClassAnnotations(classes, ingresses) };
    return void (await api.create('', { metadata, spec: { controller: CONTROLLER_NAME } }).catch(unlessOutdated));
  }
  const annotations = defaultChange(own, classes);
  if (annotations) await api.patch('', CLASS_NAME, { type: 'merge', body: { metadata: { annotations } } });
}

/** The cache was behind, so an event is on its way. */
function unlessOutdated(error: unknown): void {
  if (!isAlreadyExists(error) && !isNotFound(error) && !isReason(error, 'Conflict')) throw error;
}

async function takeStep(client: Client, record: ConfigMap, step: HandOverStep): Promise<void> {
  const [classes, records] = [client.resource(ingressclasses), client.resource(configmaps)];
  const only = ({ metadata: { uid } }: ConfigMap | IngressClass) => ({ preconditions: { uid } });
  if (step.type === 'record') await records.update({ ...record, data: encodeHandOver(step.handOver) });
  else if (step.type === 'create') await classes.create('', step.ingressClass);
  else if (step.type === 'delete') await classes.delete('', step.ingressClass.metadata.name, only(step.ingressClass));
  else await records.delete(HAND_OVER.namespace, HAND_OVER.name, only(record));
}

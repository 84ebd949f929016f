import type { Container, Pod, Volume } from '../../../kube/api/core/v1.gen.ts';
import type { Status } from '../framework/status.ts';
import type { AnyPlugin } from '../framework/types.ts';

const name = 'NodeDeclaredFeatures';
const refusal: Status = {
  code: 'UnschedulableAndUnresolvable',
  plugin: name,
  reasons: ["node(s) didn't match Pod's required features"],
};

const restartsAll = ({ restartPolicyRules }: Container) =>
  restartPolicyRules?.some(({ action }) => action === 'RestartAllContainers');
const hasMlDsaKey = ({ projected }: Volume) =>
  projected?.sources?.some(({ podCertificate }) => podCertificate?.keyType.startsWith('MLDSA'));

/** Of the features that are on by default. */
export function neededFeatures({ spec }: Pick<Pod, 'spec'>): string[] {
  const needed = spec.volumes?.some(hasMlDsaKey) ? ['PodCertificateMLDSA'] : [];
  if (spec.containers.some(restartsAll) || spec.initContainers?.some(restartsAll))
    needed.push('RestartAllContainersOnContainerExits');
  return needed;
}

/**
 * Keeps pods off nodes whose kubelet lacks a feature that they use.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/node-declared-features/
 */
export const nodeDeclaredFeatures = {
  name,
  perNode: true,
  events: ['Node/Add', 'Node/UpdateDeclaredFeature'],
  preFilter: (_state, { pod }) => (neededFeatures(pod).length > 0 ? undefined : 'Skip'),
  filter: (_state, { pod }, { node }) =>
    neededFeatures(pod).every((feature) => node?.status.declaredFeatures?.includes(feature)) ? undefined : refusal,
} satisfies AnyPlugin;

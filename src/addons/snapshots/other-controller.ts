import { SNAPSHOT_GROUP } from '../../kube/api/contracts/volume-snapshots.ts';
import { type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import {
  type ClusterRoleBinding,
  clusterrolebindings,
  clusterroles,
  type PolicyRule,
} from '../../kube/api/rbac/v1.gen.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';

const INDEX = 'snapshot-controller';
/** The last part of the image name, in Kubernetes' manifests and in those of distributions. */
const IMAGE = /snapshot-controller([:@][^/]*)?$/;

const runsController = ({ spec, status }: Pod): boolean =>
  status.phase === 'Running' && spec.containers.some(({ image = '' }) => IMAGE.test(image));

const has = (list: readonly string[] | undefined, item: string) => list?.some((one) => one === item || one === '*');

const createsContents = ({ apiGroups, resources, verbs }: PolicyRule) =>
  has(apiGroups, SNAPSHOT_GROUP) && has(resources, 'volumesnapshotcontents') && has(verbs, 'create');

/** Tells whether the user runs Kubernetes' snapshot-controller. `onChange` is called when that may have changed. */
export function watchOtherController(informers: InformerFactory, onChange: () => void) {
  const all = informers.informer(pods).addIndex(INDEX, (pod) => (runsController(pod) ? [INDEX] : []));
  const bindings = informers.informer(clusterrolebindings);
  const roles = informers.informer(clusterroles);
  // Anyone can name an image like that, but only an administrator can let its pod do the controller's work.
  const mayBind = ({ metadata, spec }: Pod) => {
    const isBound = ({ subjects = [] }: ClusterRoleBinding) =>
      subjects.some(({ namespace, name }) => namespace === metadata.namespace && name === spec.serviceAccountName);
    return bindings.store
      .list()
      .some((binding) => isBound(binding) && roles.store.get('', binding.roleRef.name)?.rules?.some(createsContents));
  };
  const onPod = (pod: Pod) => runsController(pod) && onChange();
  const onRights = () => all.store.byIndex(INDEX, INDEX).length > 0 && onChange();
  const removers = [
    all.addHandler({ onUpdate: onPod, onDelete: onPod }),
    bindings.addHandler({ onUpdate: onRights, onDelete: onRights }),
    roles.addHandler({ onUpdate: onRights, onDelete: onRights }),
  ];
  return {
    hasSynced: Promise.all([all.hasSynced, bindings.hasSynced, roles.hasSynced]),
    isRunning: (): boolean => all.store.byIndex(INDEX, INDEX).some(mayBind),
    stop(): void {
      for (const remove of removers) remove();
    },
  };
}

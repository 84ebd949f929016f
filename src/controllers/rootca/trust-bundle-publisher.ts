import { createHash } from 'node:crypto';
import { clustertrustbundles } from '../../api/certificates/v1.gen.ts';
import { bundleNamePrefix } from '../../api/helpers/pod-certificates.ts';
import { unlessNotFound } from '../../api/machinery/errors.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';

const signerName = 'kubernetes.io/kube-apiserver-serving';
const prefix = bundleNamePrefix(signerName);
const HASH_LENGTH = 24;

const nameFor = (trustBundle: string): string =>
  prefix + createHash('sha256').update(trustBundle).digest('hex').slice(0, HASH_LENGTH);

/** Publishes the API server's CA as a ClusterTrustBundle, named by its hash. Does nothing without a CA. */
export function startTrustBundlePublisher(context: ControllerContext): ControllerHandle {
  const { rootCA } = context;
  if (rootCA === undefined) return { stop: async () => {} };
  const api = context.client.resource(clustertrustbundles);
  const bundles = context.informers.informer(clustertrustbundles, { fieldSelector: `spec.signerName=${signerName}` });
  return startReconciler(context, {
    name: 'clustertrustbundle_publisher',
    workers: 1,
    waitFor: [bundles],
    observe: (queue) => {
      const sync = () => queue.add(signerName);
      sync();
      rootCA.onChange?.(sync);
      return [bundles.addHandler({ onAdd: sync, onUpdate: sync, onDelete: sync })];
    },
    async reconcile() {
      const spec = { signerName, trustBundle: rootCA.current() };
      const name = nameFor(spec.trustBundle);
      const bundle = bundles.store.get('', name);
      if (!bundle) await api.create('', { metadata: { name }, spec });
      else if (bundle.spec.trustBundle !== spec.trustBundle) await api.update({ ...bundle, spec });
      for (const { metadata, spec: old } of bundles.store.list()) {
        // A bundle with another kind of name is a user's.
        const isOutdated = metadata.name !== name && metadata.name === nameFor(old.trustBundle);
        if (isOutdated) await api.delete('', metadata.name).catch(unlessNotFound);
      }
    },
  });
}

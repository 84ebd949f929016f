// Runs the pods' after-hooks if their backup was killed, since a before-hook may have locked a database.
import { PENDING_HOOKS } from '../../kube/api/contracts/backup-hooks.ts';
import { configmaps } from '../../kube/api/core/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { loadKubeconfig } from '../../kube/client/http/kubeconfig.ts';
import { Informer } from '../../kube/client/informer.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { Running } from '../../kube/component-base/component.ts';
import { untilAborted } from '../../lib/async/until-aborted.ts';
import { loadPendingHooks } from '../../machine/backup/exports.ts';
import type { Runtime } from './runtime.ts';

const RETRY_MS = 10_000;

export function watchBackupHooks(
  client: Client,
  kubeconfig: string,
  { clock, log }: Pick<Runtime, 'clock' | 'log'>,
): Running {
  const { namespace, name } = PENDING_HOOKS;
  const informer = new Informer(
    client.resource(configmaps),
    { namespace, fieldSelector: `metadata.name=${name}` },
    { clock, log },
  );
  const isPending = () => Object.keys(informer.store.get(namespace, name)?.data ?? {}).length > 0;
  let waiting = new AbortController();
  const loop = new SyncLoop('the after-hooks of backups', { clock, log }, async () => {
    if (!isPending()) return undefined;
    waiting = new AbortController();
    const { signal } = waiting;
    const { finishAbandonedHooks } = await loadPendingHooks();
    const finishing = finishAbandonedHooks({ client, config: loadKubeconfig(kubeconfig), clock, signal }, (text) =>
      log.warn(text),
    );
    await untilAborted(finishing, signal).catch((error: unknown) => signal.aborted || Promise.reject(error));
    return RETRY_MS;
  });
  const onChange = () => (isPending() ? loop.trigger() : waiting.abort());
  informer.addHandler({ onAdd: onChange, onUpdate: onChange });
  informer.start();
  return {
    stop() {
      informer.stop();
      waiting.abort();
      return loop.stop();
    },
  };
}

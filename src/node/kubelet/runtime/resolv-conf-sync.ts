import { existsSync } from 'node:fs';
import { mkdir, readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { SyncLoop } from '../../../kube/client/sync-loop.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import type { Logger } from '../../../lib/log.ts';
import { type DnsConfig, hostResolvers } from '../../../lib/net/host-resolvers.ts';
import { podUid } from '../container/pod.ts';
import { sandboxDir } from '../container/pod-files.ts';
import { periodicLoop } from '../util/sync-loop.ts';
import { type DnsSettings, podDnsConfig } from './dns.ts';
import { hasContent } from './has-content.ts';

export interface ResolvConfSyncOptions {
  readonly settings: DnsSettings;
  readonly podsDir: string;
  /** The root directory of Skiff's own containerd. */
  readonly containerdRoot: string;
  readonly pods: () => readonly Pod[];
  /** The ID of a pod's ready sandbox. */
  readonly sandbox: (pod: Pod) => string | undefined;
  readonly hasContent?: typeof hasContent;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The host's files are symlinks that are replaced and re-pointed, which a file watch would lose. */
const CHECK_INTERVAL_MS = 5_000;
/** In the pod's directory: what the pod was last given. */
const RECORD = 'resolv.conf';

export async function recordResolvConf(podDir: string, config: Partial<DnsConfig> = {}): Promise<void> {
  await mkdir(podDir, { recursive: true, mode: 0o750 });
  await writeFile(join(podDir, RECORD), render(config), { mode: 0o600 });
}

/**
 * Keeps /etc/resolv.conf of running pods in step with the host's resolvers. CRI has no call for that, so the file that
 * containerd bind-mounts is rewritten in place. A file that the pod has edited is left alone.
 */
export function startResolvConfSync(options: ResolvConfSyncOptions): SyncLoop {
  const { containerdRoot, pods, podsDir, sandbox, settings } = options;
  let checked = new Map<string, string>();
  const loop = periodicLoop(options, "cannot update pods' resolv.conf", async () => {
    const resolvers = await hostResolvers(settings);
    const next = new Map<string, string>();
    for (const pod of pods()) {
      const id = sandbox(pod);
      if (!id) continue;
      const wanted = render(podDnsConfig(pod, settings, resolvers));
      next.set(id, wanted);
      const file = join(sandboxDir(containerdRoot, id), 'resolv.conf');
      // No container of the pod would start again without it.
      if (!existsSync(file))
        await writeFile(file, wanted, { flag: 'wx', mode: 0o644 }).catch(ignoreErrno('ENOENT', 'EEXIST'));
      if (checked.get(id) === wanted) continue;
      await update(file, join(podsDir, podUid(pod), RECORD), wanted, options.hasContent).catch(ignoreErrno('ENOENT'));
    }
    checked = next;
    return CHECK_INTERVAL_MS;
  });
  loop.trigger();
  return loop;
}

async function update(file: string, record: string, wanted: string, isUnedited = hasContent): Promise<void> {
  const given = await readFile(record, 'utf8');
  if (given === wanted) return;
  if (await isUnedited(file, given)) await overwrite(file, wanted);
  await overwrite(record, wanted);
}

/** Never creates the file, since its pod may be torn down. Truncating first would show resolvers an empty file. */
async function overwrite(file: string, text: string): Promise<void> {
  await writeFile(file, text, { flag: 'r+' });
  await truncate(file, Buffer.byteLength(text));
}

/** Byte for byte as containerd writes it. */
function render({ searches = [], servers = [], options = [] }: Partial<DnsConfig>): string {
  const line = (keyword: string, values: readonly string[]) =>
    values.length ? `${keyword} ${values.join(' ')}\n` : '';
  return (
    line('search', searches) + servers.map((server) => line('nameserver', [server])).join('') + line('options', options)
  );
}

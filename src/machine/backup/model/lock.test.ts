import { spawnSync } from 'node:child_process';
import { hostname } from 'node:os';
import { expect, test } from 'vitest';
import { memoryServer } from '../../../../test/support/memory-server.ts';
import { leases } from '../../../kube/api/coordination/v1.gen.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silentProgress } from '../../../lib/progress.ts';
import { withRepositoryLock } from './lock.ts';

test.runIf(process.platform === 'linux')(
  'only the Lease of a dead process on this machine is taken at once',
  async () => {
    const clock = new FakeClock();
    const { client } = await memoryServer({ clock, namespaces: ['kube-system'] });
    const [api, context] = [client.resource(leases), { client, clock, progress: silentProgress }];
    const own = await withRepositoryLock(context, 0, () => api.get('kube-system', 'skiff-backup'));
    const [namespace, dead] = [own?.spec.holderIdentity?.split('_').at(-1), spawnSync('true').pid];
    const takeFrom = async (...holder: unknown[]) => {
      await api.patch('kube-system', 'skiff-backup', {
        type: 'merge',
        body: { spec: { holderIdentity: holder.join('_') } },
      });
      return withRepositoryLock(context, 0, async (_, deadHost) => deadHost ?? 'nobody');
    };
    expect(await takeFrom(hostname(), process.ppid, namespace)).toBeUndefined();
    expect(await takeFrom('another', dead, namespace)).toBeUndefined();
    expect(await takeFrom(hostname(), dead, 1)).toBeUndefined();
    expect(await takeFrom(hostname(), dead, namespace)).toBe(hostname());
  },
);

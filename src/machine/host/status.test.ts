import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FakeHost } from '../../../test/support/fake-host.ts';
import { runningMachine } from '../../../test/support/running-machine.ts';
import { checkLine } from '../../../test/support/transcript.ts';
import {
  archiveScheduleOf,
  BAD_FILE,
  REPOSITORY_SCHEDULE,
  SERVER_GONE,
} from '../../kube/api/contracts/backup-status.ts';
import { formatTime } from '../../kube/schema/scalars/time.ts';
import { writeFiles } from '../data-dir/files.testing.ts';
import { checkBackups } from './checks/backup-check.ts';
import { checkCertificates } from './checks/certificate-checks.ts';
import { passed } from './checks/checks.ts';
import { status } from './status.ts';
import { markUndone, upgradeLog } from './upgrade/resume.ts';

/** Without the checks that read this machine. */
async function report({ paths, log }: FakeHost) {
  const { state, healthy, checks } = await status(paths.dataDir, async () => passed('workloads', 'fine'));
  for (const line of [
    `${state} ${healthy}`,
    ...checks.filter(({ name }) => !/disk|clock|memory|firewall/.test(name)).map(checkLine),
  ])
    log.add(line);
  return (await log.of()).replaceAll(paths.instance, 'skiff').replace(/pid \d+/g, 'PID');
}

test('reports a cluster that is absent, stopped in an upgrade, and partly running', async () => {
  const host = new FakeHost();
  expect(await report(host)).toMatch(/^absent false\nFAIL cluster/);
  const { paths, addNode, addPod } = await runningMachine(
    { nodeCidr: '10.200.0.0/24', workers: [{ name: 'w', index: 2 }] },
    host,
  );
  writeFiles(host.dir, [upgradeLog(paths)]);
  expect(await report(host)).toMatch(/^stopped false\nFAIL upgrade: interrupted.*\nFAIL cluster: .* is stopped/);
  markUndone(paths);
  await host.start('server');
  for (const name of ['w', 'b']) await addNode(name, 'False');
  for (const [i, phase] of ['Running', 'Running', 'Pending'].entries())
    await addPod(`p${i}`, 'a', { status: { phase } });
  expect(await report(host)).toMatchInlineSnapshot(`
    "running false
    ok settings: an interrupted change failed in the background, and was undone (See /run/skiff/undone.log.)
    ok server: running (PID, supervisor)
    FAIL agent: not running; last message: it logged nothing (Start it: skiff up)
    ok control plane: ready at https://127.0.0.1:PORT
    ok version: BUILD
    ok node a: ready
    FAIL node b: not ready: no status posted (See "skiff logs agent" on that node. If it is gone for good, delete its Node. Deleting a Node deletes its pods, strands its local volumes, and lets any machine with a join token take its name.)
    ok pods: 2 running of 3
    ok workloads: fine
    FAIL node w: stopped (Start it: skiff node start w)
    ok state: store and keys are in place"
  `);
  writeFileSync(paths.adminKubeconfig, readFileSync(paths.adminKubeconfig, 'utf8').replace('127.0.0.1', '127.0.0.2'));
  expect(await report(host)).toMatch(/FAIL control plane: not ready: .*\(See its log: skiff logs server\)/);

  const inDays = (days: number) =>
    checkCertificates(paths, Date.now() + days * 86_400_000)
      .map(checkLine)
      .join();
  expect([inDays(-30_000), inDays(300), inDays(400)]).toEqual([
    expect.stringMatching(/^FAIL.* is not valid until/),
    '',
    expect.stringMatching(/^FAIL.* expired .*logs server/),
  ]);
});

test.each([
  [REPOSITORY_SCHEDULE, {}, /^$/],
  [REPOSITORY_SCHEDULE, { failure: 'x', warnings: ['x'] }, /^Check the target/],
  [REPOSITORY_SCHEDULE, { warnings: ['x'] }, /^The next backup without warnings/],
  [REPOSITORY_SCHEDULE, { isEnded: true as const }, /^Put the backup settings back/],
  [archiveScheduleOf('a'), { failure: 'x' }, /^Check that disk/],
  [archiveScheduleOf('a'), { failure: SERVER_GONE }, /^Nothing backs up this cluster/],
  [BAD_FILE, { failure: 'x' }, /^Remove the cause and write the file again/],
])('the backups of %s with %j only warn', (name, more, remedy) => {
  const [check] = checkBackups(
    new Map([[name, { target: '/b', maxAgeSeconds: 60, since: formatTime(0), ...more }]]),
    '',
    0,
  );
  expect(check?.healthy && (check.warning ?? '')).toMatch(remedy);
});

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { unmet, whyNoNamespaces, whyNoProgram } from '../../../../test/support/hosts/requirements.ts';
import { realClock as clock } from '../../../lib/async/clock.ts';
import { createWithQuickKey } from '../../../machine/backup/repository/quick-keys.testing.ts';
import { VolumeDirectory } from '../images/volume-directory.ts';
import { loadVolume } from '../restic/load.ts';
import { saveVolume } from '../restic/save.ts';
import { digestTree } from '../transfer/tree-digest.ts';
import { packTree, unpackTree } from '../transfer/tree-stream.ts';
import { beginCapture, finishCapture, PAUSE_EXPIRED, readCaptured, readListIn } from './capture.ts';
import { applyChanges } from './changes.ts';

const [DATA, LOG] = ['pvc-00000000-0000-0000-0000-000000000001', 'pvc-00000000-0000-0000-0000-000000000002'];
const request = { names: [DATA, LOG], pods: [], pauseMs: 60_000 };
const sh = (cwd: string, script: string) => execFileSync('sh', ['-ec', script], { cwd });

async function begin(more = '') {
  const volumes = new VolumeDirectory({ path: scratchDirectory(), owner: 'a' });
  for (const name of request.names) mkdirSync(volumes.pathOf(name));
  const change = (script: string) => sh(volumes.pathOf(DATA), script);
  change(`mkdir a b quiet; echo 1 >a/f; echo 2 >b/f; echo 3 >row; echo 4 >quiet/f; ln quiet/f twin; ln -s /etc link
    head -c 200000 /dev/urandom >large; echo 5 >"$(printf 'quiet/-x \n\\377')"; mkfifo pipe; touch -d 2020-01-01 quiet row`);
  change(more);
  const work = { volumes, clock, workspace: scratchDirectory() };
  await beginCapture(work, request.names);
  return { volumes, work, change };
}

describe.skipIf(unmet(whyNoNamespaces()))('a capture', () => {
  test('copies nothing if no volume has changed', async () => {
    expect(await finishCapture((await begin()).work, request)).toEqual({ captured: [] });
  });

  test.for([
    ['a write that keeps the size and the time', 'echo 9 >row; touch -d 2020-01-01 row'],
    ['directories that change places', 'mv a c; mv b a; mv c b'],
    ['changed types', 'rm -r a link row; ln -s b a; mkdir link row; echo 6 >link/passwd'],
    ['links, owners, modes and holes', 'ln row b/row; rm twin; chown 7:8 a/f b; chmod 2750 a; truncate -s 9M holes'],
    ['odd names', `echo 7 >"$(printf 'a/--b \\\\n\n\\376*')"`],
  ] as const)('has %s, and nothing later', async ([, script]) => {
    const { volumes, work, change } = await begin();
    const [base, target] = [scratchDirectory(), scratchDirectory()];
    change(`touch temporary; cp -a . ${base}/${DATA}; rm temporary; ${script}`);
    expect(await finishCapture(work, request)).toEqual({ captured: [DATA, LOG] });
    const instant = await digestTree(volumes.pathOf(DATA));
    change('echo later >>large');
    const changes = await buffer(readCaptured(work, DATA));
    expect(changes.length).toBeLessThan(100_000);
    await applyChanges(base, Readable.from([changes]), target);
    expect(await digestTree(join(target, DATA))).toBe(instant);
  });

  test('has a directory that was away while tar read the volume', async () => {
    const { volumes, work, change } = await begin();
    const [base, target] = [scratchDirectory(), scratchDirectory()];
    change(`mv a away; mkdir ${base}/${DATA}`);
    await unpackTree(
      join(base, DATA),
      packTree(volumes.pathOf(DATA), () => {}, readListIn(work.workspace, DATA)),
    );
    change('mv away a; touch a/new');
    await finishCapture(work, request);
    expect((await buffer(readCaptured(work, DATA))).length).toBeLessThan(100_000);
    await applyChanges(base, readCaptured(work, DATA), target);
    expect(await digestTree(join(target, DATA))).toBe(await digestTree(volumes.pathOf(DATA)));
  });

  test.skipIf(unmet(whyNoProgram('restic')))(
    'has it with restic too, and keeps holes',
    { timeout: 120_000 },
    async () => {
      const { volumes, work, change } = await begin('truncate -s 20M holes; echo end >>holes');
      const repository = { password: 'x', access: { RESTIC_REPOSITORY: join(scratchDirectory(), 'repo') } };
      const [volume, target] = [{ ...work, name: DATA, repository }, scratchDirectory()];
      await createWithQuickKey(repository);
      change('mv a away');
      const { saved } = await saveVolume(volume, 'live');
      change('mv away a; touch a/new');
      await finishCapture(work, request);
      const { saved: changes } = await saveVolume(volume, 'captured');
      expect(changes.bytes).toBeLessThan(100_000);
      expect(saved.bytes).toBeLessThan(300_000);
      await loadVolume(volume, { ...saved, changes: changes.snapshot, source: DATA }, target);
      expect(await digestTree(join(target, DATA))).toBe(await digestTree(volumes.pathOf(DATA)));
      expect(statSync(join(target, DATA, 'holes')).blocks).toBeLessThan(2048);
    },
  );

  test('is inconsistent if one volume is written while the other is copied', async () => {
    const { volumes, work, change } = await begin();
    change('echo 1 >>row');
    vi.spyOn(volumes, 'requireRoom').mockImplementation(async () => void change('echo 2 >>row'));
    expect(await finishCapture(work, request)).toEqual({
      captured: [],
      problem: expect.stringContaining('something else writes'),
    });
  });

  test('is inconsistent without the time or the room for the changes', async () => {
    const { volumes, work, change } = await begin();
    change('echo 1 >>row');
    expect((await finishCapture(work, { ...request, pauseMs: 1 })).problem).toBe(PAUSE_EXPIRED);
    change('echo 2 >>row');
    vi.spyOn(volumes, 'room').mockResolvedValue(0);
    expect((await finishCapture(work, request)).problem).toContain('not enough space');
  });

  test.for(['link/file', '../outside/file'])('is not restored through %s', async (path) => {
    const dir = scratchDirectory();
    sh(dir, 'mkdir -p base target outside forged/link; touch outside/file; ln -s ../outside base/link');
    writeFileSync(join(dir, 'forged/unchanged'), `${path}\0`);
    const changes = Readable.from([sh(dir, 'tar -cf - -C forged .')]);
    await expect(applyChanges(join(dir, 'base'), changes, join(dir, 'target'))).rejects.toThrow('leaves its volume');
    expect(readdirSync(join(dir, 'outside'))).toEqual(['file']);
  });
});

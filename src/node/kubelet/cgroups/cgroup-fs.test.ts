import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { unmet, whyNoCgroups } from '../../../../test/support/hosts/requirements.ts';
import { silent } from '../../../lib/log.ts';
import { CgroupFs } from './cgroup-fs.ts';

it.skipIf(unmet(whyNoCgroups()))('kills a process that was left in a cgroup, and removes the cgroup', async () => {
  const fs = new CgroupFs(silent);
  const name = `skiff-test-${process.pid}`;
  const top = join(fs.mount, fs.unified ? '' : 'pids', name);
  mkdirSync(top);
  mkdirSync(join(top, 'container'));
  const stray = spawn('sleep', ['60']);
  onTestFinished(() => void stray.kill());
  writeFileSync(join(top, 'container', 'cgroup.procs'), String(stray.pid));
  await Promise.all([fs.remove(name), once(stray, 'exit')]);
  expect([stray.signalCode, existsSync(top)]).toEqual(['SIGKILL', false]);
});

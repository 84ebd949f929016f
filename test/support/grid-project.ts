import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Batch, BatchSpec } from '../../src/addons/grid/api/batch.ts';
import type { FileRole } from '../../src/addons/grid/api/endpoints.ts';
import { createRouter } from '../../src/addons/grid/listener/router.ts';
import { Project } from '../../src/addons/grid/project/project.ts';
import { resultPage } from '../../src/addons/grid/project/results.ts';
import { review } from '../../src/addons/grid/project/review.ts';
import { statusOf, withConditions } from '../../src/addons/grid/project/status.ts';
import { FakeClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { Volunteer } from './grid-volunteer.ts';

const DEFAULTS = {
  ...{ platforms: ['any'], inputs: 2, args: [], cpus: 1, memory: '1Mi', disk: '1Mi', maxOutput: '1Mi' },
  ...{ estimatedSeconds: 60, deadlineSeconds: 7200, quorum: 1, relativeTolerance: 0, absoluteTolerance: 0 },
  ...{ maxFailures: 1, pods: 0, cancelled: false },
};

export type TestFile = readonly [role: FileRole, name: string, text: string];

const PLAIN_FILES: readonly TestFile[] = [
  ['program', 'any', '#!/bin/sh\ncat\n'],
  ['input', 'a', 'one'],
  ['input', 'b', 'two'],
];

/** A project with one batch on a loopback port, with no cluster. The test sets its clock and its disk's free space. */
export async function gridProject(spec: Partial<BatchSpec> = {}, files = PLAIN_FILES) {
  const root = mkdtempSync(join(tmpdir(), 'skiff-grid-'));
  const clock = new FakeClock();
  const disk = { free: 2 ** 40 };
  const metadata = {
    uid: randomUUID(),
    namespace: 'default',
    name: 'test',
    resourceVersion: '1',
    creationTimestamp: '',
  };
  const batch: Batch = { apiVersion: 'grid.skiff.dev/v1', kind: 'Batch', metadata, spec: { ...DEFAULTS, ...spec } };
  const open = async (dir: string) => {
    const project = await Project.open(dir, clock, async () => disk.free);
    return { dir, project, run: await project.openBatch(batch), route: createRouter(project, silent) };
  };
  let current = await open(join(root, 'grid'));
  let openRequests = 0;
  const server = createServer((request, response) => {
    openRequests++;
    response.once('close', () => openRequests--);
    current.route(request, response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const url = `http://127.0.0.1:${typeof address === 'object' && address?.port}/`;
  onTestFinished(async () => {
    server.close().closeAllConnections();
    await current.project.stop();
    rmSync(root, { recursive: true });
  });
  await current.run.addFiles(
    files.map(([role, name, text]) => ({ role, name, size: text.length, offset: 0, bytes: Buffer.from(text) })),
  );
  return {
    root,
    url,
    clock,
    disk,
    get project() {
      return current.project;
    },
    get run() {
      return current.run;
    },
    openRequests: () => openRequests,
    invite: (name: string) => new Volunteer(url, current.project.accounts.invite(name, clock.now()).accountKey),
    /** Lets time pass, and returns what the controller would then publish. */
    async status(seconds = 0) {
      await clock.advance(seconds * 1000);
      const { project, run } = current;
      const stall = await review(project, run);
      return withConditions(statusOf(run), batch, clock.now(), { stall, restoredAt: run.restoredAt });
    },
    async results() {
      const { parts } = await resultPage(current.run, { input: 0, offset: 0 });
      return Object.fromEntries(parts.map(({ name, data }) => [name, atob(data)]));
    },
    backup(): string {
      const copy = join(root, randomUUID());
      cpSync(current.dir, copy, { recursive: true });
      return copy;
    },
    /** Starts again after a pause, on the same files or on a backup. */
    async restart(seconds = 0, dir = current.dir) {
      await current.project.stop();
      await clock.advance(seconds * 1000);
      current = await open(dir);
    },
  };
}

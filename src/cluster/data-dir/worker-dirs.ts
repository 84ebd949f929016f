import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unlessErrno } from './files.ts';

/** "nodes" is a common name, so only directories with this file count as Skiff's. */
const MARKER = 'skiff-worker';

export const workersDir = (dataDir: string): string => join(dataDir, 'nodes');

export const isWorkerDir = (dir: string): boolean => existsSync(join(dir, MARKER));

export function markWorkerDir(dir: string): void {
  if (existsSync(dir) && !isWorkerDir(dir)) writeFileSync(join(dir, MARKER), '');
}

/** The names of the worker nodes that have a data directory in the cluster's. */
export const workerDirNames = (dataDir: string): string[] =>
  (unlessErrno(['ENOENT', 'ENOTDIR'], () => readdirSync(workersDir(dataDir), { withFileTypes: true })) ?? [])
    .filter((entry) => entry.isDirectory() && isWorkerDir(join(workersDir(dataDir), entry.name)))
    .map(({ name }) => name);

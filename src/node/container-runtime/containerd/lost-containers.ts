import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { jsonParse } from '../../../lib/json-parse.ts';
import { statusOf } from '../../../lib/process/process-view.ts';
import type { Leak } from './leak-collector.ts';
import { runtimeProcesses } from './processes.ts';

/** A stopped shim passes on no log, exec or exit. Replacing it would restart its pod, so it is resumed. */
export const stoppedShims = (socket: string): Leak[] =>
  runtimeProcesses(socket)
    .filter((pid) => statusOf(pid)?.state === 'T')
    .map((pid) => ({ name: `the stop of shim ${pid}`, remove: async () => void process.kill(pid, 'SIGCONT') }));

function isJson(file: string): boolean {
  try {
    return Boolean(jsonParse(readFileSync(file, 'utf8')));
  } catch {
    return false;
  }
}

/** The damaged file, if runc can no longer enter or stop a container. `runDir` is containerd's. */
export function lostContainerState(runDir: string, id: string): string | undefined {
  const dir = join(runDir, 'state', 'runc', 'k8s.io', id);
  // It has another runtime, or crun under runc's name.
  if (!existsSync(dir) || existsSync(join(dir, 'status'))) return undefined;
  return isJson(join(dir, 'state.json')) ? undefined : join(dir, 'state.json');
}

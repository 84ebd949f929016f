// Runs Skiff's own commands for a cluster. They know whether it is native or in a container.
import { type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { clusterPaths } from '../../../machine/data-dir/paths.ts';
import type { KindCluster } from './clusters.ts';
import { type Output, warn } from './output.ts';

/** Of a failed command's output, for the error. */
const MAX_KEPT_BYTES = 64 << 10;

export interface SkiffOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Open files. */
  readonly stdin?: number | undefined;
  readonly stdout?: number;
}

/** Passes warnings on, and rejects with the command's message if it fails. */
export async function runSkiff(
  cluster: KindCluster,
  args: readonly string[],
  output: Output,
  options: SkiffOptions = {},
): Promise<void> {
  const stdio: StdioOptions = [options.stdin ?? 'ignore', options.stdout ?? 'pipe', 'pipe'];
  // This keeps `up` from adding a context under Skiff's name.
  const env = { ...process.env, ...options.env, KUBECONFIG: clusterPaths(cluster.dataDir).adminKubeconfig };
  const command = [...process.execArgv, process.argv[1] ?? '', ...args, `--data-dir=${cluster.dataDir}`];
  const child = spawn(process.execPath, command, { stdio, env, cwd: options.cwd, windowsHide: true });
  let errors = '';
  for (const input of [child.stdout, child.stderr])
    if (input)
      createInterface({ input }).on('line', (line) => {
        if (line.startsWith('Warning: ')) return warn(output, line.slice('Warning: '.length));
        output.detail(line);
        if (input === child.stderr) errors = `${errors}${line}\n`.slice(-MAX_KEPT_BYTES);
      });
  await once(child, 'close');
  if (child.exitCode === 0) return;
  throw new Error(
    errors.replace(/^skiff: /gm, '').trim() || `"skiff ${args[0]}" ended with ${child.signalCode ?? child.exitCode}`,
  );
}

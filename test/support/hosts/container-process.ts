import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { needs } from '../needs.ts';

/**
 * Runs `command` as in a container: in new mount and PID namespaces, in which `dir` is an empty tmpfs that `setUp` fills.
 * Both are bash code that runs in `dir`; the command must wait for input. Returns its pid in this namespace.
 */
export async function startInContainer(dir: string, setUp: string, command: string, { ownPids = true } = {}) {
  needs('whyNoNamespaces()');
  // /proc is still the test's, so /proc/self has the outer pid.
  const script = `mount -t tmpfs none "$0"; cd "$0"; ${setUp}
    (read -r pid _ </proc/self/stat; echo $pid; exec ${command}); true`;
  const child = spawn('unshare', ['--mount', ...(ownPids ? ['--pid', '--fork'] : []), 'bash', '-ec', script, dir]);
  onTestFinished(() => void child.stdin.end());
  const [line] = await once(child.stdout, 'data');
  return Number(String(line));
}

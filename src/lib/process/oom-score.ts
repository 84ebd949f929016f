import { writeFileSync } from 'node:fs';
import { messageOf } from '../errors/message-of.ts';
import type { Logger } from '../log.ts';

/** That of the kubelet and containerd. Guaranteed pods have -997, and -1000 would forbid the kill. */
export const DAEMON_OOM_SCORE = -999;

/** Sets a process's `oom_score_adj`, which its children inherit. Returns why the kernel refused, if it did. */
export function setOomScore(pid: number, score: number): string | undefined {
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, String(score));
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

let isProtected = false;

/** When the machine runs out of memory, the kernel must kill pods before the control plane. */
export function protectThisProcess(log: Pick<Logger, 'info'>, set = setOomScore): void {
  if (process.platform !== 'linux') return;
  const refusal = set(process.pid, DAEMON_OOM_SCORE);
  isProtected = refusal === undefined;
  if (refusal) log.info(`cannot lower the OOM score, which needs CAP_SYS_RESOURCE: ${refusal}`);
}

/** A child such as Helm works on users' input, and must not inherit the protection of `protectThisProcess`. */
export function unprotectChild(pid: number | undefined, set = setOomScore): void {
  if (isProtected && pid !== undefined) set(pid, 0);
}

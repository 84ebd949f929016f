// https://kubernetes.io/docs/tasks/debug/debug-application/determine-reason-pod-failure/
import { open } from 'node:fs/promises';
import { annotations } from '../../container-runtime/cri/labels.ts';
import type { ContainerStatus } from '../../container-runtime/cri/types.ts';
import { readLogTail } from './log-tail.ts';

const MESSAGE_BYTES = 4096;
const FALLBACK_BYTES = 2048;
const FALLBACK_LINES = 80;

/**
 * The runtime's own message, followed by the end of the termination log or, with FallbackToLogsOnError, by the end of
 * the log of a failed container that wrote none.
 */
export async function terminationMessage(
  status: Pick<ContainerStatus, 'annotations' | 'exitCode' | 'logPath' | 'message'>,
): Promise<string> {
  const file = status.annotations[annotations.terminationMessageFile];
  const usesLog =
    status.annotations[annotations.terminationMessagePolicy] === 'FallbackToLogsOnError' && status.exitCode !== 0;
  const written =
    (file && (await readTail(file))) ||
    (usesLog && (await readLogTail(status.logPath, FALLBACK_LINES, FALLBACK_BYTES)));
  return [status.message, written].filter(Boolean).join(': ');
}

async function readTail(file: string): Promise<string> {
  await using handle = await open(file).catch(() => undefined);
  if (!handle) return '';
  const { size } = await handle.stat();
  const buffer = Buffer.alloc(Math.min(size, MESSAGE_BYTES));
  const { bytesRead } = await handle.read(buffer, 0, buffer.length, size - buffer.length);
  return buffer.toString('utf8', 0, bytesRead);
}

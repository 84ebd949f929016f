import { constants } from 'node:os';
import type { PipedProcess } from './spawn-piped.ts';

const MAX_STDERR_BYTES = 4096;

export interface Outcome {
  readonly stdout: string;
  /** The first 4 KiB, trimmed. */
  readonly stderr: string;
  /** Undefined if the program was killed. */
  readonly code: number | undefined;
  readonly signal: string | undefined;
  /** Why this process killed it. */
  readonly stopped: 'timeout' | 'output limit' | 'aborted' | undefined;
}

export interface Limits {
  readonly timeoutMs: number;
  readonly maxOutputBytes: number;
  readonly signal?: AbortSignal;
}

/** Feeds a program and waits for it to end. Rejects only if it could not be started. */
export function collectOutput({ child, kill }: PipedProcess, input: string, limits: Limits): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    let stopped: Outcome['stopped'];
    const stop = (reason: Outcome['stopped']) => {
      stopped ??= reason;
      kill();
      // A daemon that the program started may keep them open.
      for (const stream of [child.stdout, child.stderr]) stream.destroy();
    };
    const timer = setTimeout(stop, limits.timeoutMs, 'timeout');
    const abort = () => stop('aborted');
    if (limits.signal?.aborted) abort();
    limits.signal?.addEventListener('abort', abort);
    const output: Buffer[] = [];
    let size = 0;
    let stderr = '';
    child.stdout.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > limits.maxOutputBytes) stop('output limit');
      else output.push(chunk);
    });
    child.stderr.on('data', (chunk: Buffer) => {
      stderr += chunk.subarray(0, Math.max(MAX_STDERR_BYTES - stderr.length, 0)).toString();
    });
    child.on('error', reject).on('close', (status, killedBy) => {
      clearTimeout(timer);
      limits.signal?.removeEventListener('abort', abort);
      const signal = killedBy ?? signalOfStatus(status ?? 0);
      const code = signal || stopped ? undefined : (status ?? undefined);
      resolve({ stdout: Buffer.concat(output).toString(), stderr: stderr.trim(), code, signal, stopped });
    });
    // A program that exits without reading its input reports the cause itself.
    child.stdin.on('error', () => {}).end(input);
  });
}

/** A shell reports a command that was killed as 128 plus the signal. */
const signalOfStatus = (status: number): string | undefined =>
  status > 128 ? Object.entries(constants.signals).find(([, number]) => number === status - 128)?.[0] : undefined;

// The names under which a task's program finds its inputs and leaves its outputs.
import type { BatchSpec } from './batch.ts';

export const MAX_TASK_FILES = 16;

type Layout = Pick<BatchSpec, 'boinc' | 'inputFiles' | 'outputFiles'>;

export const inputNames = ({ boinc, inputFiles }: Layout): readonly string[] => inputFiles ?? [boinc?.input ?? 'input'];

/** Empty if the output is the program's stdout. */
export const outputNames = ({ boinc, outputFiles }: Layout): readonly string[] =>
  outputFiles ?? (boinc ? [boinc.output] : []);

/** Relative to the folder in which the client starts the task. The wrapper runs an ordinary program in a subfolder. */
export const slotPath = ({ boinc }: Layout, name: string): string => (boinc ? name : `work/${name}`);

export function outputPaths(layout: Layout): readonly string[] {
  const names = outputNames(layout);
  return names.length > 0 ? names.map((name) => slotPath(layout, name)) : ['output'];
}

// The names under which hosts know tasks and files. They hold only a batch's UID and numbers.
import { hash } from 'node:crypto';
import { getOrCreate } from '../../../utils/collections/get-or-create.ts';
import type { Task } from '../core/quorum.ts';
import type { StoredFile } from '../project/batch-files.ts';
import type { BatchRun } from '../project/batch-run.ts';
import type { Caller, Project } from '../project/project.ts';
import { wrapperScript } from './wrapper.ts';

const NAME = /^([0-9a-f-]{36})_([a-z]+)_([0-9a-f]{1,32})(?:_(\d{1,4}))?$/;

export const unitName = ({ uid }: BatchRun, unit: number): string => `${uid}_unit_${unit}`;

/** Also the name of its output. */
export const taskName = ({ uid }: BatchRun, { unit, attempt }: Task): string => `${uid}_task_${unit}_${attempt}`;

export interface Wrapper {
  readonly name: string;
  readonly bytes: Buffer;
  readonly md5: string;
}

const wrappers = new WeakMap<BatchRun, Wrapper>();

/** Named by its content, because clients keep files across upgrades of Skiff. */
export const wrapperOf = (run: BatchRun): Wrapper =>
  getOrCreate(wrappers, run, () => {
    const bytes = Buffer.from(wrapperScript(run.spec.args));
    const md5 = hash('md5', bytes);
    return { name: `${run.uid}_wrapper_${md5}`, bytes, md5 };
  });

export interface TaskFile {
  readonly name: string;
  /** Where the wrapper expects it. */
  readonly path: string;
  readonly file: StoredFile;
  /** All of the batch's tasks use it. */
  readonly common: boolean;
}

/** What a host downloads for a task, besides the wrapper. `program` is one of the batch's platforms. */
export function filesOf({ uid, spec, files }: BatchRun, unit: number, program: string): TaskFile[] {
  const one = (kind: string, index: number, path: string, file: StoredFile | undefined) =>
    file ? [{ name: `${uid}_${kind}_${index}`, path, file, common: kind !== 'input' }] : [];
  return [
    ...one('program', spec.platforms.indexOf(program), 'program', files.programs.get(program)),
    ...files.shared.flatMap((file, index) => one('shared', index, `work/${file.name}`, file)),
    ...one('input', unit, 'work/input', files.inputs[unit]),
  ];
}

export interface Named {
  readonly run: BatchRun;
  readonly kind: string;
  readonly index: number;
  readonly attempt: number;
}

/** Undefined unless the name is of a running batch that the caller may work on. */
export function parseName(project: Project, caller: Caller, name: string): Named | undefined {
  const [, uid = '', kind = '', index, attempt] = NAME.exec(name) ?? [];
  const run = project.runs.get(uid);
  if (!run?.active || (caller.batch ?? uid) !== uid) return undefined;
  return { run, kind, index: Number(index), attempt: Number(attempt) };
}

export interface Assignment {
  readonly run: BatchRun;
  readonly task: Task;
}

/** The caller's own running task of this name. */
export function findTask(project: Project, caller: Caller, name: string): Assignment | undefined {
  const named = parseName(project, caller, name);
  const task = named?.kind === 'task' ? named.run.ledger.tasksOf(named.index)[named.attempt] : undefined;
  return named && task?.state === 'running' && task.account === caller.account ? { run: named.run, task } : undefined;
}

/** A file that one of the caller's running tasks needs. */
export function findFile({ run, kind, index }: Named, { account }: Caller): StoredFile | Wrapper | undefined {
  const { files, spec, ledger } = run;
  if (!ledger.participants.get(account)?.running.size) return undefined;
  if (kind === 'wrapper') return wrapperOf(run);
  if (kind === 'program') return files.programs.get(spec.platforms[index] ?? '');
  if (kind === 'shared') return files.shared[index];
  const isOwn = ledger.tasksOf(index).some((task) => task.account === account && task.state === 'running');
  return kind === 'input' && isOwn ? files.inputs[index] : undefined;
}

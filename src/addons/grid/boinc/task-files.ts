// The names under which hosts know tasks and files. They hold only a batch's UID and numbers.
import { hash } from 'node:crypto';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { ownBytes } from '../../../lib/own-bytes.ts';
import { splitAppFileName } from '../api/endpoints.ts';
import { hasShell } from '../api/platforms.ts';
import { inputNames, slotPath } from '../api/task-layout.ts';
import { type Extent, type Task, uploadedFile } from '../core/quorum.ts';
import type { StoredFile } from '../project/batch-files.ts';
import type { BatchRun } from '../project/batch-run.ts';
import { type Caller, isSameSecret, type Project } from '../project/project.ts';
import { outputTooLarge } from './task-errors.ts';
import { GUARDED_PROGRAM, guardScript, wrapperScript } from './wrapper.ts';

const NAME = /^([0-9a-f-]{36})_([a-z]+)_([0-9a-f]{1,32})(?:_(\d{1,4}))?(?:_(\d{1,2}))?(?:\.[a-z]{3})?$/;
/** Windows decides by these how to run a file. */
const WINDOWS_SUFFIX = /\.(exe|bat|cmd)$/;

export const unitName = ({ uid }: BatchRun, unit: number): string => `${uid}_unit_${unit}`;

export const taskName = ({ uid }: BatchRun, { unit, attempt }: Task): string => `${uid}_task_${unit}_${attempt}`;

const numbered = (name: string, index: number) => (index === 0 ? name : `${name}_${index}`);

export const inputName = ({ uid }: BatchRun, unit: number, index: number): string =>
  numbered(`${uid}_input_${unit}`, index);

export const sharedName = ({ uid }: BatchRun, index: number): string => `${uid}_shared_${index}`;

export const outputName = (run: BatchRun, task: Task, index: number): string => numbered(taskName(run, task), index);

export interface Wrapper {
  readonly name: string;
  readonly bytes: Buffer;
  readonly size: number;
  readonly md5: string;
}

const wrappers = new WeakMap<BatchRun, Wrapper>();

/** Named by its content, because clients keep files across upgrades of Skiff. */
export const wrapperOf = (run: BatchRun): Wrapper =>
  getOrCreate(wrappers, run, () => {
    const { args, boinc, executables } = run.spec;
    const limit = { bytes: run.maxOutputBytes, message: outputTooLarge(run.spec) };
    const outputs = run.outputPaths;
    const bytes = Buffer.from(
      boinc
        ? guardScript(outputs, limit)
        : wrapperScript(args, { executables, limit, diskBytes: run.scratchBytes, outputs }),
    );
    const md5 = hash('md5', bytes);
    return { name: `${run.uid}_wrapper_${md5}`, bytes: ownBytes(bytes), size: bytes.length, md5 };
  });

export interface HostFile {
  readonly name: string;
  /** Where the task expects it; "" for the main program. */
  readonly path: string;
  readonly file: StoredFile | Wrapper;
  readonly executable: boolean;
  /** All of the batch's tasks use it. */
  readonly common: boolean;
}

function programFile({ uid, spec, files }: BatchRun, program: string, path: string): HostFile[] {
  const file = files.programs.get(program);
  const name = `${uid}_program_${spec.platforms.indexOf(program)}${program.startsWith('windows/') ? '.exe' : ''}`;
  return file ? [{ name, path, file, executable: true, common: true }] : [];
}

/** The main program and the app files, which are signed. `program` is one of the batch's platforms. */
export function applicationFiles(run: BatchRun, program: string): HostFile[] {
  const signed = (name: string, path: string, file: HostFile['file']) => [
    { name, path, file, executable: true, common: true },
  ];
  return [
    ...(hasShell(program) ? signed(wrapperOf(run).name, '', wrapperOf(run)) : programFile(run, program, '')),
    ...run.files.app.flatMap((file, index) => {
      const { platform, logicalName } = splitAppFileName(file.name);
      const suffix = WINDOWS_SUFFIX.exec(logicalName.toLowerCase())?.[0] ?? '';
      return platform === program ? signed(`${run.uid}_app_${index}${suffix}`, logicalName, file) : [];
    }),
  ];
}

/** What is copied into a task's folder, besides the application's files. */
export function filesOf(run: BatchRun, unit: number, program: string): HostFile[] {
  const { files } = run;
  const { boinc, executables = [] } = run.spec;
  const names = inputNames(run.spec);
  return [
    ...(hasShell(program) ? programFile(run, program, boinc ? GUARDED_PROGRAM : 'program') : []),
    ...files.shared.map((file, index) => ({
      name: sharedName(run, index),
      path: slotPath(run.spec, file.name),
      file,
      executable: executables.includes(file.name),
      common: true,
    })),
    ...files.inputsOf(unit).map((file, index) => ({
      name: inputName(run, unit, index),
      path: slotPath(run.spec, names[index] ?? ''),
      file,
      executable: false,
      common: false,
    })),
  ];
}

export interface Named {
  readonly run: BatchRun;
  readonly kind: string;
  readonly index: number;
  readonly attempt: number;
  /** Which of a task's input or output files. */
  readonly part: number;
}

/** Undefined unless the name is of a running batch that the caller may work on. */
export function parseName(project: Project, caller: Caller, name: string): Named | undefined {
  const [, uid = '', kind = '', index, attempt, part] = NAME.exec(name) ?? [];
  const run = project.runs.get(uid);
  if (!run?.active || (caller.batch ?? uid) !== uid) return undefined;
  return {
    run,
    kind,
    index: Number(index),
    attempt: Number(attempt),
    part: Number((kind === 'input' ? attempt : part) ?? 0),
  };
}

export interface Assignment {
  readonly run: BatchRun;
  readonly task: Task;
}

export interface OutputSlot extends Assignment {
  readonly part: number;
}

/** The caller's own running task that has this name, or an output file of this name. */
export function findTask(project: Project, caller: Caller, name: string): OutputSlot | undefined {
  const named = parseName(project, caller, name);
  if (named?.kind !== 'task' || named.part >= named.run.outputPaths.length) return undefined;
  const { run, index, attempt, part } = named;
  const task = run.ledger.tasksOf(index)[attempt];
  return task?.state === 'running' && task.account === caller.account ? { run, task, part } : undefined;
}

/** Whether the server once sent the caller a task with this file, whatever has become of the task. */
export function wasGranted(project: Project, { account, grant = '' }: Caller, name: string): boolean {
  const [, uid, kind, index] = NAME.exec(name) ?? [];
  const unit = kind === 'input' || kind === 'task' ? Number(index) : Number.parseInt(grant, 10);
  return uid !== undefined && isSameSecret(project.grant(account, uid, unit), grant);
}

function isNeeded({ run: { ledger }, kind, index }: Named, { account }: Caller): boolean {
  if (kind !== 'input') return Boolean(ledger.participants.get(account)?.running.size);
  return ledger.tasksOf(index).some((task) => task.account === account && task.state === 'running');
}

function fileOf({ run, kind, index, part }: Named): StoredFile | Wrapper | undefined {
  const { files, spec } = run;
  if (kind === 'wrapper') return wrapperOf(run);
  if (kind === 'program') return files.programs.get(spec.platforms[index] ?? '');
  if (kind === 'shared' || kind === 'app') return files[kind][index];
  return kind === 'input' ? files.inputsOf(index)[part] : undefined;
}

function validatorFile(named: Named): Extent | Wrapper | undefined {
  const { run, kind, index, attempt, part } = named;
  if (kind === 'validator') return run.files.validator[0];
  const task = run.ledger.tasksOf(index)[attempt];
  return kind === 'task' ? task && uploadedFile(task, part) : fileOf(named);
}

/** Undefined unless the caller needs a file of this name now. The name may still be of no file. */
export function findFile(project: Project, caller: Caller, name: string) {
  const named = parseName(project, caller, name);
  if (!named || !(caller.isValidator || isNeeded(named, caller))) return undefined;
  return { data: named.run.data, file: caller.isValidator ? validatorFile(named) : fileOf(named) };
}

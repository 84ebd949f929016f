// The protocol of a validator's pod: plain text, as for worker pods (../commands/validator.sh).
import { printable } from '../boinc/task-errors.ts';
import { inputName, outputName, parseName, sharedName, taskName } from '../boinc/task-files.ts';
import type { Question, Verdict } from '../core/validation.ts';
import type { BatchRun } from '../project/batch-run.ts';
import type { Caller, Project } from '../project/project.ts';
import { type Exchange, HttpError, send, textOf } from './exchange.ts';

/** A line "NAME PATH" for each file. An input or output of several files is a folder. */
function fileLines(run: BatchRun, { task, others }: Question): string[] {
  const { inputFiles, outputFiles } = run.spec;
  const paths = (path: string, names?: readonly string[]) => names?.map((name) => `${path}/${name}`) ?? [path];
  return [
    `${run.uid}_validator_0 validator`,
    ...run.files.shared.map(({ name }, index) => `${sharedName(run, index)} work/${name}`),
    ...paths('input', inputFiles).map((path, index) => `${inputName(run, task.unit, index)} ${path}`),
    ...[task, ...others].flatMap((one) =>
      paths(`output-${one.attempt}`, outputFiles).map((path, index) => `${outputName(run, one, index)} ${path}`),
    ),
  ];
}

/** 200: the task's name, its attempt and those to compare with, then the files. 202: ask again later. 410: the batch has ended. */
export async function nextQuestion(project: Project, caller: Caller, exchange: Exchange): Promise<void> {
  const run = project.runs.get(caller.batch ?? '');
  if (!run || run.cancelled || run.ledger.finished) return send(exchange, 410, 'the batch has ended\n');
  const question = run.validation?.next(project.clock.now());
  if (!question) return send(exchange, 202, '');
  const { task, others } = question;
  const head = [taskName(run, task), ...[task, ...others].map(({ attempt }) => attempt)].join(' ');
  await run.flush();
  send(exchange, 200, [head, ...fileLines(run, question), ''].join('\n'));
}

/** "failed" or "invalid" and a message, or "valid" and a line "ATTEMPT agree" or "ATTEMPT disagree" for each comparison. */
function parseVerdict(text: string): Verdict {
  const [kind, ...lines] = text.trimEnd().split('\n');
  if (kind === 'failed' || kind === 'invalid') return { kind, message: printable(lines.join(' ')) };
  if (kind !== 'valid' || !lines.every((line) => /^\d{1,4} (dis)?agree$/.test(line)))
    throw new HttpError(400, 'the verdict is malformed');
  return { kind, agrees: new Map(lines.map((line) => [Number.parseInt(line, 10), line.endsWith(' agree')])) };
}

export async function takeVerdict(project: Project, caller: Caller, name: string, exchange: Exchange): Promise<void> {
  const verdict = parseVerdict(await textOf(exchange));
  const named = parseName(project, caller, name);
  const task = named?.kind === 'task' ? named.run.ledger.tasksOf(named.index)[named.attempt] : undefined;
  if (!named || task?.state !== 'submitted') throw new HttpError(404, 'no such output waits for a verdict');
  if (!named.run.validation?.answer(task, verdict)) throw new HttpError(409, 'the verdict leaves out a comparison');
  await named.run.flush();
  send(exchange, 200, '');
}

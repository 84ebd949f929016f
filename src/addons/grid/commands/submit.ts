import type { CommandHost } from '../../../component-base/addon-cli.ts';
import { consoleProgress } from '../../../component-base/cli/progress.ts';
import { UsageError } from '../../../component-base/cli/usage-error.ts';
import { parseDuration } from '../../../schema/scalars/duration.ts';
import { QUANTITY_PATTERN } from '../api/batch.ts';
import { type GridFlags, onGrid } from './connect.ts';
import { findInputs, findPrograms, findShared } from './local-files.ts';
import { type Submission, submitBatch } from './submit-batch.ts';

type Valued =
  | 'quorum'
  | 'relativeTolerance'
  | 'absoluteTolerance'
  | 'deadline'
  | 'estimate'
  | 'cpus'
  | 'memory'
  | 'disk'
  | 'maxOutput'
  | 'maxFailures'
  | 'pods';

interface SubmitFlags extends GridFlags, Readonly<Partial<Record<Valued, string>>> {
  readonly program: readonly string[];
  readonly inputs: string;
  readonly file?: readonly string[];
  readonly image?: string;
}

const DEFAULT_ESTIMATE_SECONDS = 60;

function wholeSeconds(text: string): number | undefined {
  try {
    const seconds = Number(parseDuration(text)) / 1e9;
    return Number.isInteger(seconds) ? seconds : undefined;
  } catch {
    return undefined;
  }
}

/** Checks the form of each value. The server checks the ranges. */
function specOf(flags: SubmitFlags, args: readonly string[]): Submission['spec'] {
  const reader =
    <T>(expected: string, parse: (text: string) => T | undefined) =>
    (key: Valued): T | undefined => {
      const text = flags[key];
      const value = text === undefined ? undefined : parse(text);
      if (text === undefined || value !== undefined) return value;
      throw new UsageError(
        `--${key.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)} ${text}: expected ${expected}.`,
      );
    };
  const count = reader('a whole number', (text) => (/^\d{1,9}$/.test(text) ? Number(text) : undefined));
  const real = reader('a number such as 1e-9', (text) =>
    text && Number.isFinite(Number(text)) ? Number(text) : undefined,
  );
  const seconds = reader('whole seconds, such as 90s, 30m or 48h', wholeSeconds);
  const bytes = reader('a whole quantity such as 512Mi or 2Gi', (text) => text.match(QUANTITY_PATTERN)?.[0]);
  const deadlineSeconds = seconds('deadline');
  const spec = {
    args,
    quorum: count('quorum'),
    relativeTolerance: real('relativeTolerance'),
    absoluteTolerance: real('absoluteTolerance'),
    deadlineSeconds,
    estimatedSeconds:
      seconds('estimate') ?? (deadlineSeconds && Math.min(Math.ceil(deadlineSeconds / 4), DEFAULT_ESTIMATE_SECONDS)),
    cpus: count('cpus'),
    memory: bytes('memory'),
    disk: bytes('disk'),
    maxOutput: bytes('maxOutput'),
    maxFailures: count('maxFailures'),
    pods: count('pods'),
  };
  if (Boolean(spec.pods) !== Boolean(flags.image)) throw new UsageError('--pods and --image must be given together.');
  return spec;
}

export async function submit(
  host: CommandHost,
  name: string,
  args: readonly string[],
  flags: SubmitFlags,
): Promise<void> {
  const spec = specOf(flags, args);
  const common = [...findPrograms(flags.program), ...findShared(flags.file ?? [])];
  const { inputs, hidden } = findInputs(flags.inputs);
  const progress = consoleProgress();
  if (hidden > 0) progress.say(`Skipping ${hidden} names in ${flags.inputs} that start with a dot.`);
  const interrupted = new AbortController();
  process.once('SIGINT', () => interrupted.abort(new Error('interrupted; the batch was not submitted')));
  const { batch, job } = await onGrid(host, flags, (client, namespace) =>
    progress.step(`Upload ${inputs.length} inputs`, (onProgress) => {
      const files = [...common, ...inputs];
      return submitBatch(client, {
        namespace,
        name,
        files,
        spec,
        image: flags.image,
        signal: interrupted.signal,
        onProgress,
      });
    }),
  );
  const where = flags.namespace ? ` -n ${flags.namespace}` : '';
  progress.say(`Submitted ${name} for ${batch.spec.platforms.join(', ')}, with a quorum of ${batch.spec.quorum}.`);
  if (job) progress.say(`The Job ${job} runs its worker pods.`);
  progress.say(`Collect the results with: skiff grid results ${name} DIR --wait${where}`);
}

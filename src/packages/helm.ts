import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { realClock } from '../utils/async/clock.ts';
import { getOrCreate } from '../utils/collections/get-or-create.ts';
import { jsonParse } from '../utils/json-parse.ts';
import { findProgram } from '../utils/process/find-program.ts';

/** The first release with --reset-then-reuse-values. */
const OLDEST_HELM_3_MINOR = 14;
const MAX_OUTPUT_BYTES = 64 << 20;
const KILL_AFTER_MS = 10_000;
const MAX_MESSAGE_LENGTH = 4000;
const HOW_TO_INSTALL =
  'Install Helm 4 or 3 as https://helm.sh/docs/intro/install/ describes, for example with "brew install helm" or "conda install -c conda-forge kubernetes-helm", and put it on PATH.';

/** Helm is missing or has failed. The message is fit for users. */
export class HelmError extends Error {
  override name = 'HelmError';
}

export interface HelmOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Aborting sends SIGTERM, on which Helm marks the operation as failed, and waits for it to exit. */
  readonly signal?: AbortSignal;
  /** A command that runs its further arguments, such as one that sets resource limits. */
  readonly launcher?: readonly string[];
  /** Default: 64 MiB. */
  readonly maxOutputBytes?: number;
  /** Receives each line that a successful run wrote to standard error. */
  readonly warn?: (line: string) => void;
}

/** The user's `helm` program. */
export class Helm {
  readonly major: number;
  readonly #path: string;
  readonly #options: HelmOptions;

  private constructor(path: string, major: number, options: HelmOptions) {
    this.#path = path;
    this.major = major;
    this.#options = options;
  }

  /** Throws a HelmError that says how to get Helm, if PATH has none that is recent enough. */
  static async find(options: HelmOptions, found = findProgram('helm')): Promise<Helm> {
    if (!found) throw new HelmError(`The helm program is not installed. ${HOW_TO_INSTALL}`);
    const path = resolve(found);
    const version = await getOrCreate(versions, path, () =>
      new Helm(path, 0, { env: options.env }).run(['version', '--short']),
    ).catch((error: unknown) => {
      versions.delete(path);
      throw error;
    });
    const [major = 0, minor = 0] = /v(\d+)\.(\d+)/.exec(version)?.slice(1).map(Number) ?? [];
    if (major > 3 || (major === 3 && minor >= OLDEST_HELM_3_MINOR)) return new Helm(path, major, options);
    versions.delete(path);
    throw new HelmError(
      `${path} is ${version.trim()}; Skiff needs 3.${OLDEST_HELM_3_MINOR} or newer. ${HOW_TO_INSTALL}`,
    );
  }

  /** The same program with other options. Variables in `env` are added, or removed if they are undefined. */
  with(options: Partial<HelmOptions>): Helm {
    const env = { ...this.#options.env, ...options.env };
    return new Helm(this.#path, this.major, { ...this.#options, ...options, env });
  }

  /**
   * Returns standard output. `operands` follow "--", so that none is taken for a flag. Give a flag and its value as one
   * argument, for the same reason.
   */
  run(flags: readonly string[], operands: readonly string[] = [], input = ''): Promise<string> {
    const { env, cwd, signal, launcher = [], warn, maxOutputBytes: maxBuffer = MAX_OUTPUT_BYTES } = this.#options;
    const [program = this.#path, ...args] = [...launcher, this.#path, ...flags, '--', ...operands];
    return new Promise((done, fail) => {
      signal?.throwIfAborted();
      const child = execFile(program, args, { env, cwd, maxBuffer }, (error, stdout, stderr) => {
        signal?.removeEventListener('abort', terminate);
        // Node's own message has the arguments, which may include values.
        if (error)
          return fail(new HelmError(failureText(stderr, `helm ${flags[0]} ended with ${error.signal ?? error.code}`)));
        for (const line of stderr.split('\n').filter(Boolean)) warn?.(line);
        done(stdout);
      });
      const terminate = () => {
        child.kill();
        // Helm does not stop while it renders a template.
        realClock.after(KILL_AFTER_MS, () => child.kill('SIGKILL'));
      };
      signal?.addEventListener('abort', terminate, { once: true });
      child.stdin?.on('error', () => {}).end(input);
    });
  }

  /** Helm is trusted to print the type that belongs to the command. */
  async json<T>(flags: readonly string[], operands: readonly string[] = []): Promise<T> {
    return jsonParse(await this.run([...flags, '--output=json'], operands));
  }
}

/** By the program's path. */
const versions = new Map<string, Promise<string>>();

function failureText(stderr: string, fallback: string): string {
  const error = /^Error: (?:[A-Z]+ FAILED: )?(.*)/ms.exec(stderr)?.[1] ?? /^fatal error: .*/m.exec(stderr)?.[0];
  return error?.trim().slice(0, MAX_MESSAGE_LENGTH) ?? `${fallback} ${stderr.slice(0, MAX_MESSAGE_LENGTH)}`.trim();
}

/** `--name=value`, `--name` for true, and nothing for false, "" or undefined. */
export const flags = (values: Readonly<Record<string, string | number | boolean | undefined>>): string[] =>
  Object.entries(values).flatMap(([name, value]) =>
    value === true ? `--${name}` : value === undefined || value === false || value === '' ? [] : `--${name}=${value}`,
  );

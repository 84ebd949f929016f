// Runs test suites and adds up their results.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative } from 'node:path';
import { REASONS_VARIABLE } from '../test/support/needs.ts';
import { describeSkips, type Skip } from './test-skips.ts';

export const root = join(import.meta.dirname, '..');

/** scripts/install.sh puts kubectl and Helm into .tools. */
export const pathWithTools = (): string => [join(root, '.tools', 'bin'), process.env.PATH].join(delimiter);

/** How many of its slowest files each suite names. */
const SLOWEST_FILES = 3;

interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly startTime: number;
    readonly endTime: number;
    readonly assertionResults: readonly {
      readonly fullName: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

export class TestRun {
  readonly scratch = mkdtempSync(join(tmpdir(), 'skiff-test-'));
  #passed = 0;
  readonly #failures: string[] = [];
  readonly #skips: Skip[] = [];
  readonly #reasonsFile = join(this.scratch, 'reasons');

  readonly #isQuiet: boolean;

  /** A quiet run keeps its programs' output in `scratch`, and prints only that of a failed one. */
  constructor({ isQuiet = false } = {}) {
    this.#isQuiet = isQuiet;
    process.env.PATH = pathWithTools();
    process.on('exit', () => rmSync(this.scratch, { recursive: true, force: true }));
  }

  count(name: string, ok: boolean, output = ''): void {
    if (ok) this.#passed++;
    else this.#failures.push(`${name}\n${output.slice(-2000)}`);
    console.log(`${ok ? 'ok' : 'FAILED'}: ${name}`);
  }

  skip(file: string, reason: string): void {
    this.#skips.push({ file, title: '', reasons: [reason] });
  }

  /** Fails the run if a test has skipped so far. */
  forbidSkips(): void {
    if (this.#skips.length > 0) this.count(`${this.#skips.length} tests skipped, and NO_SKIPS is set`, false);
  }

  /** The command builds itself unless its build is current, as it is after an install. */
  build(): void {
    this.count('build', spawnSync(join(root, 'skiff'), ['version'], { cwd: root, stdio: 'inherit' }).status === 0);
  }

  /** Runs a program, and returns its output if it failed. */
  async failureOf(name: string, program: string, args: readonly string[]): Promise<string | undefined> {
    const file = join(this.scratch, `${name}.log`);
    const log = openSync(file, 'w');
    const env = {
      ...process.env,
      [REASONS_VARIABLE]: this.#reasonsFile,
      // Without it, each process that runs the source strips the types again, and takes nearly twice as long to load.
      NODE_COMPILE_CACHE: join(this.scratch, 'compile-cache'),
    };
    const child = spawn(program, args, { cwd: root, env, stdio: this.#isQuiet ? ['ignore', log, log] : 'inherit' });
    const [status] = await once(child, 'exit').finally(() => closeSync(log));
    if (status === 0) return undefined;
    const output = readFileSync(file, 'utf8');
    process.stdout.write(output);
    return output;
  }

  /** `extra` has Vitest's flags, and filters that select files by a part of their path. */
  async vitest(projects: readonly string[], extra: readonly string[] = []): Promise<void> {
    const name = projects.join('+');
    const file = join(this.scratch, `${name}.json`);
    const reporters = ['--reporter=dot', '--reporter=json', `--outputFile.json=${file}`];
    const args = [
      'node_modules/vitest/vitest.mjs',
      'run',
      ...projects.map((project) => `--project=${project}`),
      ...reporters,
      ...extra,
    ];
    const started = performance.now();
    const failure = await this.failureOf(name, process.execPath, args);
    console.log(
      `${failure === undefined ? 'ok' : 'FAILED'}: ${name}, ${Math.round((performance.now() - started) / 1000)} s`,
    );
    const failedBefore = this.#failures.length;
    try {
      this.#add(JSON.parse(readFileSync(file, 'utf8')));
    } catch {
      this.#failures.push(`${name}: vitest left no report`);
    }
    if (failure !== undefined && this.#failures.length === failedBefore)
      this.#failures.push(`${name}: an error outside any test\n${failure.slice(-2000)}`);
  }

  #add({ testResults }: VitestReport): void {
    const slowest = testResults
      .map(({ name, startTime, endTime }) => ({ name, seconds: Math.round((endTime - startTime) / 1000) }))
      .sort((a, b) => b.seconds - a.seconds)
      .slice(0, SLOWEST_FILES);
    console.log(`  slowest: ${slowest.map(({ name, seconds }) => `${relative(root, name)} ${seconds} s`).join(', ')}`);
    const unmet = readFileSync(this.#reasonsFile, { encoding: 'utf8', flag: 'a+' }).split('\n');
    for (const { name, status: outcome, message, assertionResults } of testResults) {
      const reasons = unmet.flatMap((line) => (line.startsWith(`${name}\t`) ? line.slice(name.length + 1) : []));
      // The report has no message for the hook of a `describe`.
      if (message || (outcome === 'failed' && assertionResults.every(({ status }) => status !== 'failed'))) {
        this.#failures.push(
          `${relative(root, name)}\n${message.slice(0, 600) || 'a hook failed; see its output above'}`,
        );
        // Vitest skips the tests after a failed beforeAll.
        reasons.push('the file failed outside its tests');
      }
      for (const { fullName, status, failureMessages } of assertionResults) {
        const title = `${relative(root, name)} > ${fullName}`;
        if (status === 'passed') this.#passed++;
        else if (status === 'failed') this.#failures.push(`${title}\n${failureMessages[0]?.slice(0, 600) ?? ''}`);
        else this.#skips.push({ file: relative(root, name), title: fullName, reasons });
      }
    }
  }

  /** Names the skips, and the failures again, because CI systems show only the end of a long log. Returns the exit code. */
  finish(): number {
    for (const line of describeSkips(this.#skips)) console.log(line);
    for (const failure of this.#failures) console.log(`FAILED: ${failure}`);
    console.log(`${this.#passed} passed, ${this.#failures.length} failed, ${this.#skips.length} skipped`);
    return this.#failures.length > 0 ? 1 : 0;
  }
}

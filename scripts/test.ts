// Everything that can be checked on this machine: the static checks, unit tests, the build, and the
// end-to-end tests. Ends with the line "N passed, N failed, N skipped"; exits 1 when anything failed.
// With --long it runs the suites in test/long, and with --vm those in test/vm, instead of the unit and end-to-end tests.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative } from 'node:path';
import { missingTestTools } from '../test/e2e/requirements.ts';

const root = new URL('..', import.meta.url).pathname;
const scratch = mkdtempSync(join(tmpdir(), 'skiff-test-'));
const total = { passed: 0, failed: 0, skipped: 0 };
/** Repeated at the end, because CI systems show only the end of a long log. */
const failures: string[] = [];

function count(name: string, ok: boolean, output = ''): void {
  total[ok ? 'passed' : 'failed']++;
  if (!ok) failures.push(`${name}\n${output.slice(-2000)}`);
  console.log(`${ok ? 'ok' : 'FAILED'}: ${name}`);
}

interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numFailedTestSuites: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly message: string;
    readonly assertionResults: readonly { readonly fullName: string; readonly failureMessages: readonly string[] }[];
  }[];
}

const failuresOf = (report: VitestReport): string[] =>
  report.testResults.flatMap(({ name, message, assertionResults }) => [
    ...(message ? [`${relative(root, name)}\n${message.slice(0, 600)}`] : []),
    ...assertionResults.flatMap(({ fullName, failureMessages: [first] }) =>
      first ? [`${relative(root, name)} > ${fullName}\n${first.slice(0, 600)}`] : [],
    ),
  ]);

function vitest(name: string, config: string): void {
  const report = join(scratch, `${name}.json`);
  const { status } = spawnSync(
    process.execPath,
    [
      'node_modules/vitest/vitest.mjs',
      'run',
      '--config',
      config,
      '--reporter=dot',
      '--reporter=json',
      `--outputFile.json=${report}`,
    ],
    { cwd: root, stdio: 'inherit' },
  );
  let read: VitestReport | undefined;
  try {
    read = JSON.parse(readFileSync(report, 'utf8')) as VitestReport;
  } catch {
    console.error(`${name}: vitest left no report`);
  }
  total.passed += read?.numPassedTests ?? 0;
  total.skipped += (read?.numPendingTests ?? 0) + (read?.numTodoTests ?? 0);
  const failed = read?.numFailedTests ?? 0;
  // A file that does not load, or an error outside any test, fails the run without a failed test.
  total.failed += failed === 0 && status !== 0 ? 1 : failed;
  if (status === 0) return;
  const named = read ? failuresOf(read) : [];
  failures.push(...(named.length > 0 ? named : [`${name}: an error outside any test`]));
}

/** Runs the static checks at the lowest priority, so that they use the time in which tests wait. */
async function staticChecks(): Promise<void> {
  const file = join(scratch, 'checks.log');
  const log = openSync(file, 'w');
  const child = spawn('nice', ['-n19', process.execPath, 'scripts/check.ts'], {
    cwd: root,
    stdio: ['ignore', log, log],
  });
  const [status] = await once(child, 'exit');
  const output = readFileSync(file, 'utf8');
  process.stdout.write(output);
  count('static checks', status === 0, output);
}

// Where scripts/install.sh puts kubectl and Helm.
process.env.PATH = [join(root, '.tools', 'bin'), process.env.PATH].join(delimiter);

try {
  // Tests skip without their tools, which in CI would hide them for good.
  if (process.env.CI) for (const reason of missingTestTools()) count(`test prerequisite: ${reason}`, false);
  count('build', spawnSync(process.execPath, ['scripts/build.ts'], { cwd: root, stdio: 'inherit' }).status === 0);
  const checked = staticChecks();
  if (process.argv.includes('--long')) vitest('long', 'vitest.long.config.ts');
  else if (process.argv.includes('--vm')) vitest('vm', 'vitest.vm.config.ts');
  else {
    vitest('unit', 'vitest.config.ts');
    vitest('e2e', 'vitest.e2e.config.ts');
  }
  await checked;
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
for (const failure of failures) console.log(`FAILED: ${failure}`);
console.log(`${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
process.exit(total.failed ? 1 : 0);

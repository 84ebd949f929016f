// Without arguments, runs everything that CI checks: the static checks, and the unit, integration and end-to-end tests.
// With SUITE [--coverage] [PATH], runs one suite. Ends with "N passed, N failed, N skipped"; exits 1 if anything failed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../src/lib/errors/message-of.ts';
import { hasReferenceData } from '../test/support/reference-data.ts';
import { root, TestRun } from './test-run.ts';
import { type Selection, selectTests } from './test-selection.ts';

const run = new TestRun();

/** Runs the static checks at the lowest priority, so that they use the time in which tests wait. */
async function staticChecks(): Promise<void> {
  const file = join(run.scratch, 'checks.log');
  const log = openSync(file, 'w');
  const child = spawn('nice', ['-n19', process.execPath, 'scripts/check.ts'], {
    cwd: root,
    stdio: ['ignore', log, log],
  });
  const [status] = await once(child, 'exit');
  const output = readFileSync(file, 'utf8');
  process.stdout.write(output);
  run.count('static checks', status === 0, output);
}

async function runEverything(): Promise<void> {
  run.build();
  const checked = staticChecks();
  run.vitest(['unit', 'integration', ...(hasReferenceData() ? ['reference'] : [])]);
  run.vitest(['e2e']);
  // Tests skip without their tools, which in the project's CI would hide them for good.
  if (process.env.NO_SKIPS) run.forbidSkips();
  if (!hasReferenceData())
    run.skip('*.reference.test.ts', 'no reference data (see CONTRIBUTING.md); compatibility.test.ts stands in');
  await checked;
}

function runSuite(args: readonly string[]): void {
  let selection: Selection;
  try {
    selection = selectTests(args, root);
  } catch (error) {
    console.error(messageOf(error));
    process.exit(2);
  }
  if (selection.needsBuild) run.build();
  run.vitest([selection.project], selection.vitestArgs);
}

if (process.argv.length > 2) runSuite(process.argv.slice(2));
else await runEverything();
process.exit(run.finish());

// What the running test file needs from the machine. hosts/requirements.ts has the checks.
import { appendFileSync } from 'node:fs';
import { basename } from 'node:path';

/** Names a file that gets a line "TEST-FILE<tab>REASON" for each unmet need, since Vitest reports no reason for a skip. */
export const REASONS_VARIABLE = 'SKIFF_TEST_REASONS';

/** Undefined outside the suites of `make test`. */
let current: { readonly file: string; readonly checked: Set<string> } | undefined;

export function beginTestFile(file: string): void {
  current = { file, checked: new Set() };
}

/** Notes that the test file has made the call `check`, and returns its `reason` for skipping. */
export function checked(check: string, reason: string | undefined): string | undefined {
  if (!current || current.checked.has(check)) return reason;
  current.checked.add(check);
  const report = process.env[REASONS_VARIABLE];
  if (reason && report) appendFileSync(report, `${current.file}\t${reason}\n`);
  else if (reason) console.log(`${basename(current.file)} skips tests: ${reason}`);
  return reason;
}

/** For `skipIf`: whether any of these requirements is unmet. */
export function unmet(...reasons: readonly (string | undefined)[]): boolean {
  const reason = reasons.find((one) => one !== undefined);
  if (reason && !current) console.log(`skipping tests: ${reason}`);
  return reason !== undefined;
}

/** For a fixture. A test file that has not made these checks fails on every machine, not only where it should skip. */
export function needs(...checks: readonly string[]): void {
  const missing = checks.filter((check) => current && !current.checked.has(check));
  if (missing.length > 0)
    throw new Error(`this test cannot run on every machine: add skipIf(unmet(${missing.join(', ')}))`);
}

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test("only V8's four helper threads get a lower priority", () => {
  const program = `
    import { readdirSync } from 'node:fs';
    import { getPriority } from 'node:os';
    (await import(process.argv[1])).deprioritizeHelperThreads();
    console.log(JSON.stringify(readdirSync('/proc/self/task').filter((id) => getPriority(+id) > getPriority()).length));`;
  const args = ['--input-type=module', '--eval', program, `${import.meta.dirname}/helper-threads.ts`];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe('4\n');
});

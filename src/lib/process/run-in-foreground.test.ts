import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test.skipIf(process.platform === 'win32')('a program can read the descriptors that its arguments name', () => {
  const module = JSON.stringify(new URL('./run-in-foreground.ts', import.meta.url));
  const script = `(await import(${module})).runInForeground('cat', ['/dev/fd/3', '/dev/fd/5'])`;
  const shell = '"$0" --input-type=module -e "$1" 3< <(echo three) 5< <(echo five)';
  expect(execFileSync('bash', ['-c', shell, process.execPath, script], { encoding: 'utf8' })).toBe('three\nfive\n');
});

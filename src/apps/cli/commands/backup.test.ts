import { expect, test, vi } from 'vitest';
import { backupCommand } from './backup.ts';

test.for(['list', 'run', 'create', 'verify'])('"backup %s" names a file only with a path', (word) => {
  const action = vi.fn();
  const parse = (file: string) => backupCommand().action(action).parse([file], { from: 'user' });
  expect(() => parse(word)).toThrow(`write ./${word}`);
  parse(`./${word}`);
  expect(action.mock.calls.map(([file]) => file)).toEqual([`./${word}`]);
});

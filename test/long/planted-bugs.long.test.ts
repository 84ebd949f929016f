import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

test('the simulator finds at least nine of ten planted bugs', async () => {
  const program = `${import.meta.dirname}/../simulation/plant.ts`;
  const { stdout } = await promisify(execFile)(process.execPath, [program]);
  expect(stdout).toMatch(/^Found (9|10) of 10 planted bugs$/m);
});

import { expect, test } from 'vitest';
import { dropsOutputAtExit } from './process-exit.ts';

test('only containerd before 1.6.22 and 1.7.3 drops output at exit', () => {
  const affected = ['v1.6.9', '1.6.20~ds1', '1.6.21', 'v1.7.2'];
  const versions = [...affected, '1.6.22', '1.7.3', '1.7.24~ds1', 'v2.1.9'];
  expect(versions.filter((version) => dropsOutputAtExit('containerd', version))).toEqual(affected);
});

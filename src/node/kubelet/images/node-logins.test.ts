import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { nodeLogins } from './node-logins.ts';

it("follows the file, and gives a login only to its registry's images", () => {
  const [file, log] = [join(scratchDirectory(), 'config.json'), { warn: vi.fn() }];
  expect(nodeLogins(file, 'r.test/app', log)).toEqual([]);
  writeFileSync(file, JSON.stringify({ auths: { 'r.test': { auth: btoa('jo:secret') } } }));
  expect(nodeLogins(file, 'r.test/app', log)).toEqual([{ auth: { username: 'jo', password: 'secret' } }]);
  expect(nodeLogins(file, 'other.test/app', log)).toEqual([]);
  writeFileSync(file, 'secret');
  expect(nodeLogins(file, 'r.test/app', log)).toEqual([]);
  expect(log.warn.mock.calls).toEqual([[{ file }, expect.not.stringContaining('secret')]]);
});

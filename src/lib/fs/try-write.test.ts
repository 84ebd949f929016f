import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { tryWrite } from './try-write.ts';

test.skipIf(process.platform === 'win32')(
  'leaves nothing, follows no link, and fails on what is no directory',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'try-write-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    await tryWrite(join(dir, 'not/yet'));
    expect(readdirSync(dir)).toEqual([]);
    writeFileSync(join(dir, 'file'), 'data');
    await expect(tryWrite(join(dir, 'file'))).rejects.toThrow('ENOTDIR');
    symlinkSync('file', join(dir, '.skiff-check'));
    await expect(tryWrite(dir)).rejects.toThrow('ELOOP');
    expect(readFileSync(join(dir, 'file'), 'utf8')).toBe('data');
  },
);

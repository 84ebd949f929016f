import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { annotations } from '../../container-runtime/cri/labels.ts';
import { terminationMessage } from './termination-message.ts';

function messageOf(written: string, lines: string[] = [], message = '') {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-message-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [file, logPath] = [join(dir, 'message'), join(dir, '0.log')];
  writeFileSync(file, written);
  writeFileSync(logPath, lines.map((line) => `2026-01-01T00:00:00.000000000Z stdout F ${line}\n`).join(''));
  const given = {
    [annotations.terminationMessageFile]: file,
    [annotations.terminationMessagePolicy]: 'FallbackToLogsOnError',
  };
  return terminationMessage({ annotations: given, exitCode: 1, logPath, message });
}

it('keeps the last 4,096 bytes of a long message', async () =>
  expect(await messageOf(`${'a'.repeat(5000)}the cause`)).toBe(`${'a'.repeat(4087)}the cause`));

it('keeps the last 2,048 bytes of the log, not characters', async () =>
  expect(await messageOf('', ['first', `${'é'.repeat(1500)}.`])).toBe(`${'é'.repeat(1023)}.\n`));

it('keeps the end of a line that is longer than what is read', async () =>
  expect(await messageOf('', [`${'a'.repeat(16_000)}z`])).toBe(`${'a'.repeat(2046)}z\n`));

it("keeps the runtime's message", async () => {
  expect(await messageOf('', [], 'cannot start')).toBe('cannot start');
  expect(await messageOf('own', [], 'cannot start')).toBe('cannot start: own');
});

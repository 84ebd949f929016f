import { expect, test } from 'vitest';
import { KnownValues, redactPatterns, redactSettings } from './redact.ts';

test.each([
  ['-----BEGIN EC PRIVATE KEY-----\nPLANTED\n-----END EC PRIVATE KEY----- next', '[redacted] next'],
  ['got eyJhbGciOiJFUzI1NiJ9.PLANTED.sig.', 'got [redacted].'],
  ['join abcdef.0123456789abcdef::PLANTED now', 'join [redacted] now'],
  ['Authorization: Bearer PLANTED12', 'Authorization: Bearer [redacted]'],
  ['postgres://app:PLANTED@db/x', 'postgres://app:[redacted]@db/x'],
  [
    '--db-password=PLANTED --token PLANTED --token-auth-file=/a',
    '--db-password=[redacted] --token [redacted] --token-auth-file=/a',
  ],
  ['{"api_key": "PLANTED", "secretName": "db"}', '{"api_key": "[redacted]", "secretName": "db"}'],
  [String.raw`"msg":"{\"password\":\"PLANTED\"}"`, String.raw`"msg":"{\"password\":\"[redacted]\"}"`],
  ["  password = 'PLANTED'", "  password = '[redacted]'"],
])('redacts %j', (text, expected) => {
  expect(redactPatterns(text)).toBe(expected);
});

test("removes the values of Skiff's secret flags from its settings", () => {
  expect(redactSettings({ args: ['--token', 'PLANTED', '--name', 'a'] })).toEqual({
    args: ['--token', '[redacted]', '--name', 'a'],
  });
});

test('finds known values in any text, escaped or not, but keeps names and short values', () => {
  const known = new KnownValues();
  for (const value of ['hunter22\n', 'hunter22-long', 'say "open"', 'true', 'postgres']) known.add(value);
  known.allow('postgres');
  expect(known.redact(String.raw`postgres: hunter22-long, hunter22, "say \"open\"" true`)).toBe(
    'postgres: [redacted], [redacted], "[redacted]" true',
  );
});

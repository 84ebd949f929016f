import { expect, test } from 'vitest';
import { KnownValues, redactObject, redactPatterns } from './redact.ts';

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

test('removes data, environment values and copies from an object', () => {
  const values: string[] = [];
  const object = {
    metadata: { name: 'a', annotations: { 'kubectl.kubernetes.io/last-applied-configuration': 'PLANTED' } },
    data: { key: 'PLANTED' },
    spec: {
      containers: [
        {
          args: ['--password', 'PLANTED', '-v'],
          env: [
            { name: 'A', value: 'PLANTED' },
            { name: 'B', valueFrom: {} },
          ],
        },
      ],
    },
  };
  expect(redactObject(object, (value) => values.push(value))).toEqual({
    metadata: { name: 'a', annotations: {} },
    data: { key: '[redacted]' },
    spec: {
      containers: [
        {
          args: ['--password', '[redacted]', '-v'],
          env: [
            { name: 'A', value: '[redacted]' },
            { name: 'B', valueFrom: {} },
          ],
        },
      ],
    },
  });
  expect(values).toEqual(['PLANTED']);
});

test('finds known values in any text, escaped or not, but keeps names and short values', () => {
  const known = new KnownValues();
  for (const value of ['hunter22\n', 'hunter22-long', 'say "open"', 'true', 'postgres']) known.add(value);
  known.allow('postgres');
  expect(known.redact(String.raw`postgres: hunter22-long, hunter22, "say \"open\"" true`)).toBe(
    'postgres: [redacted], [redacted], "[redacted]" true',
  );
});

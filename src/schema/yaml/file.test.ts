import { expect, test } from 'vitest';
import { parseYamlFile } from './file.ts';

test.each(['a: yes\n---\n', '---\na: on\n...\n', '{"a": true}', 'a: true # caf\ufffd'])('reads %j', (text) => {
  expect(parseYamlFile(text).value).toEqual({ a: true });
});

test.each([
  'key: "s3cret',
  'key: s3cret: x',
  'key: *s3cret',
  'key: !s3cret!x',
  'key: !s3cret^',
  'key: &s3cret$',
  'key: !!int s3cret',
  'key: {{ s3cret }}',
  '~: s3cret',
  '\tkey: s3cret',
  'key: s3cret\u0007',
  'key: s3cret\ufffd',
])('the error for %j has the line and not the value', (line) => {
  expect(() => parseYamlFile(`a: "1"\nb: "2"\n${line}\n`)).toThrow(/^line 3: (?!.*s3cret).+$/);
});

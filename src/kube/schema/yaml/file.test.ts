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

test.each([
  ['```yaml\na: 1\n```\n', 1, 'Markdown code fence'],
  ['a: 1\nb: 2\n```\n', 3, 'Markdown code fence'],
  ['// saved\n{\n  "a": 1\n}\n', 1, 'start a comment with "#"'],
  ['a: 1\n// b\nc: 2\n', 2, 'start a comment with "#"'],
  ['a:\u00a01\n', 1, 'no-break space'],
  ['a:\u00a01\nb: 2\n', 1, 'no-break space'],
  ['a: 1\nb:\u00a02\nc: 3\n', 2, 'no-break space'],
  ['a: 1\r\n\r\nb:\u00a02\r\n', 3, 'no-break space'],
  ['image:\n  tag:\u00a0v1\n', 2, 'no-break space'],
  ['image:\n\u00a0\u00a0tag: v1\n', 2, 'no-break space'],
  ['list:\n  -\u00a0a\n', 2, 'no-break space'],
  ['list:\n  - name:\u00a0a\n', 2, 'no-break space'],
])('the error for pasted text %j names line %i and the %s', (text, line, cause) => {
  expect(() => parseYamlFile(text)).toThrow(new RegExp(`^line ${line}: .*${cause}`));
});

test('no-break spaces and code fences inside values are kept', () => {
  const text = 'a: Note:\u00a0x\nb: |\n  ```\n  key:\u00a0y\nc:\n  - "k:\u00a0z"\n';
  expect(parseYamlFile(text).value).toEqual({ a: 'Note:\u00a0x', b: '```\nkey:\u00a0y\n', c: ['k:\u00a0z'] });
  expect(() => parseYamlFile(`${text}d: "open\n`)).toThrow(/^line 7: invalid YAML: (?!.*(fence|no-break))/);
});

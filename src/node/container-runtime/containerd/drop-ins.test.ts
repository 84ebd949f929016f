import { parse } from 'smol-toml';
import { expect, test } from 'vitest';
import { handlerNames, mergeDropIns } from './drop-ins.ts';

const generated = `version = 2
root = "/data"

[plugins."a.cri"]
lines = 1
ports = true

[plugins."a.cri".containerd.runtimes.runc]
type = "runc"
`;
const merge = (...texts: string[]) =>
  mergeDropIns(
    generated,
    texts.map((text, i) => ({ file: `${i}.toml`, text })),
  );

test('merges key by key, however a key is spelled, and the last file wins', () => {
  const merged = merge(
    `version = 2 # comment
root = '/data'
[ plugins . 'a.cri' ]\r
lines = 2\r
list = [# [
  "a # ]", 'b"',
]
text = """
[not.a.table] \\""" """
containerd.runtimes.kata = { type = "kata" }`,
    'plugins."a.cri"."lines" = 3',
  );
  expect(parse(merged)).toEqual({
    version: 2,
    root: '/data',
    plugins: {
      'a.cri': {
        lines: 3,
        ports: true,
        list: ['a # ]', 'b"'],
        text: '[not.a.table] """ ',
        containerd: { runtimes: { runc: { type: 'runc' }, kata: { type: 'kata' } } },
      },
    },
  });
  expect(handlerNames(merged)).toEqual(['runc', 'kata']);
});

test('keeps integers, floats and arrays of tables, and an empty table removes nothing', () => {
  const merged = merge('int = 9007199254740993\nfloat = 1.0\n[[a]]\nb = 1\n[plugins."a.cri"]');
  for (const line of ['int = 9007199254740993', 'float = 1.0', '[[a]]', 'ports = true']) expect(merged).toContain(line);
});

test.each([
  ['root = "/other"', 'root is set by Skiff'],
  ['version = 3', 'the installed containerd needs the format of version = 2'],
  ['imports = ["x"]', 'imports are not supported'],
  ['plugins."a.cri" = 1', 'plugins."a.cri" must be a table'],
  ['a = 1\n[b', 'invalid TOML in line 2'],
  ['a = "b', 'invalid TOML in line 1'],
  ['a = [1,', 'invalid TOML in line 1'],
  ['a =\nb = 1', 'invalid TOML in line 1'],
])('refuses %j', (text, problem) => expect(() => merge(text)).toThrow(`containerd drop-in 0.toml: ${problem}`));

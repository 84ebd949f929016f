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
  expect(merged).toBe(`version = 2
root = "/data"

[plugins."a.cri"]
lines = 3
ports = true
list = [
  "a # ]", 'b"',
]
text = """
[not.a.table] \\""" """

[plugins."a.cri".containerd.runtimes]
kata = { type = "kata" }

[plugins."a.cri".containerd.runtimes.runc]
type = "runc"
`);
  expect(handlerNames(merged)).toEqual(['kata', 'runc']);
});

test.each([
  ['root = "/other"', 'root is set by Skiff'],
  ['version = 3', 'the installed containerd needs the format of version = 2'],
  ['imports = ["x"]', 'imports are not supported'],
  ['[[a]]\nb = 1', 'a.b is in a [[table]]'],
  ['a = 1\n[b', 'invalid TOML in line 2'],
  ['a = "b', 'invalid TOML in line 1'],
  ['a = [1,', 'invalid TOML in line 1'],
  ['a =\nb = 1', 'invalid TOML in line 1'],
])('refuses %j', (text, problem) => expect(() => merge(text)).toThrow(`containerd drop-in 0.toml: ${problem}`));

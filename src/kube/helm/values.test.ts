import { expect, test } from 'vitest';
import { HelmError } from './helm.ts';
import { locateSchemaErrors, valuesDocuments, writeValues } from './values.ts';

test.each([
  ['a: 1\n---\nb: [\n', 'v.yaml:3: invalid YAML'],
  ['a: 1\n\na: 2\n', 'v.yaml:3: key "a" already set'],
  ['a: 1\n---\n- b\n', 'v.yaml:2: expected a mapping'],
  ['replicas=2', 'v.yaml:1: expected a mapping'],
])('%j is refused with its line', (text, message) => {
  expect(() => valuesDocuments({ name: 'v.yaml', text })).toThrow(message);
});

test('empty documents are left out', () => {
  const documents = valuesDocuments({ name: 'v', text: '# none\n---\na: 1\r\n---\n---\nb: 2\n' });
  expect(documents.map(({ line }) => line)).toEqual([2, 5]);
});

const files = [
  { name: 'base.yaml', text: 'replicas: 1\nports:\n- 80\n- {name: 1}\n' },
  { name: 'more.yaml', text: '# more\nreplicas: many\ntypo: 1\ndb: {size: big}\n' },
];
const heading = "values don't meet the specifications of the schema(s) in the following chart(s):\n";

test.each([
  "web:\n- at '/replicas': wrong\n- at '/ports/1/name': wrong\n- at '': additional properties 'typo' not allowed\n\ndb:\n- at '/size': wrong\n- at '/set': wrong",
  'web:\n- replicas: wrong\n- ports.1.name: wrong\n- (root): Additional property typo is not allowed\ndb:\n- size: wrong\n- set: wrong',
])('schema violations get the line of the last file that has the field', (report) => {
  expect(locateSchemaErrors(new HelmError(heading + report), 'web', files)).toMatchObject({
    problems: [
      { file: 'more.yaml', line: 2, message: 'replicas: wrong' },
      { file: 'base.yaml', line: 4, message: 'ports[1].name: wrong' },
      { file: 'more.yaml', line: 3, message: expect.stringContaining('typo') },
      { file: 'more.yaml', line: 4, message: 'db.size: wrong' },
      { message: 'db.set: wrong' },
    ],
  });
});

test('a report that starts with a subchart returns to the parent chart, and other errors stay as they are', () => {
  const report = new HelmError(`${heading}db:\n- at '/size': wrong\nweb:\n- at '/replicas': wrong`);
  expect(locateSchemaErrors(report, 'web', files)).toMatchObject({
    problems: [
      { line: 4, message: 'db.size: wrong' },
      { line: 2, message: 'replicas: wrong' },
    ],
  });
  for (const error of [new HelmError(`${heading}web:\n`), new HelmError('timed out'), new Error(report.message)])
    expect(locateSchemaErrors(error, 'web', files)).toBe(error);
});

test('a file above the parse limit is split for Helm without being parsed', async () => {
  const written: unknown[] = [];
  const workspace = { dir: '', write: async (_: string, text: unknown) => String(written.push(text)) };
  const write = (text: string) => writeValues({ workspace, maxParsedLength: 8 }, [{ name: 'big', text }]);
  expect(await write('a: [\n---\nb: ---\n')).toEqual(['--values=values-0.yaml', '--values=values-1.yaml']);
  expect(written).toEqual(['a: [\n', '\nb: ---\n']);
  await expect(write('---\n'.repeat(1000))).rejects.toThrow('big has more than 100 documents');
});

import { expect, test } from 'vitest';
import { describeFailure } from './task-errors.ts';

const spec = { maxOutput: '10', boinc: { input: 'in', output: 'out' } };

test.each([
  [
    false,
    '<message>upload failure: <error_code>-131 (file size too big)</error_code></message>',
    'the output is larger than maxOutput (10); raise --max-output',
  ],
  [
    false,
    '<message>process got signal 11</message><stderr_txt>&#195;&#182;&#226;&#128;&#174;</stderr_txt>',
    'process got signal 11: ö',
  ],
  [false, 'the end of a long text</stderr_txt>', 'exit status 7: the end of a long text'],
  [true, '', 'the program wrote no file "out"; check --output-name'],
])('describes a failure (%#)', (succeeded, stderr, expected) => {
  expect(describeFailure({ name: '', succeeded, status: '7', stderr }, spec)).toBe(expected);
});

import { expect, test } from 'vitest';
import { failureText } from './failure-text.ts';

const START = 'Cannot reach the API server at https://127.0.0.1:6443';

test.each([
  ['connect ECONNREFUSED 127.0.0.1:6443', '. The connection was refused. Check that the cluster is running.'],
  ['socket hang up', '. The connection was closed. It may be restarting.'],
  ['certificate has expired', ': certificate has expired'],
])('the error "%s"', (error, end) => {
  expect(failureText({ code: 0, message: `${START}: ${error}` })).toBe(START + end);
});

test('a message of the API server stays as it is', () => {
  const message = 'failed calling webhook: connect ECONNREFUSED';
  expect(failureText({ code: 500, message })).toBe(message);
});

import * as v from 'valibot';
import { expect, test } from 'vitest';
import {
  InvalidField,
  isTrue,
  listOf,
  oneOf,
  recordOf,
  section,
  trueOrAbsent,
  unlessEmpty,
  validateJson,
} from './validate.ts';

const user = section({
  name: v.pipe(v.string(), v.regex(/^[a-z]+$/), v.maxLength(4)),
  role: v.optional(oneOf(['a', 'b'])),
});
const schema = section({
  users: listOf(user),
  ports: recordOf(v.number()),
  note: unlessEmpty(v.string()),
  isOn: isTrue,
  isOld: trueOrAbsent,
});

test.each(['null', '{}', '{"users":null,"ports":null,"note":"","isOn":false,"isOld":false}'])(
  '%s has the defaults',
  (text) => {
    expect(validateJson(schema, text)).toEqual({ users: [], ports: {}, isOn: false });
  },
);

test('keeps keys that are named like members of Object', () => {
  const ports = '{"__proto__":1,"constructor":2,"prototype":3}';
  expect(JSON.stringify(validateJson(schema, `{"ports":${ports}}`).ports)).toBe(ports);
});

test.each([
  ['[]', 'the content must be a mapping'],
  ['{"users":"secret"}', 'users must be a list'],
  ['{"users":[{}]}', 'users[0].name is missing'],
  ['{"users":[{"name":1234}]}', 'users[0].name must be a string'],
  ['{"users":[{"name":"SECRET"}]}', 'users[0].name must match /^[a-z]+$/'],
  ['{"users":[{"name":"secret"}]}', 'users[0].name is invalid'],
  ['{"users":[{"name":"a","role":"secret"}]}', 'users[0].role must be one of a, b'],
  ['{"users":[{"toString":1}]}', 'users[0] has the unknown field "toString"; its fields are name, role'],
  ['{"users":[{"name:1234":null}]}', 'users[0] has the unknown field "name..."; its fields are name, role'],
  ['{"ports":[1]}', 'ports must be a mapping'],
  ['{"ports":{"me secret":null}}', 'ports.me... must be a number'],
])('refuses %s with the path and the cause, but no value', (text, message) => {
  expect(() => validateJson(schema, text)).toThrow(new InvalidField(message));
});

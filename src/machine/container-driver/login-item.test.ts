import { expect, it } from 'vitest';
import { loginItem } from './login-item.ts';

it.each([
  ['linux', 'ExecStart=:/usr/bin/env PATH=/bin node "/a <&> 5%%"\n'],
  ['darwin', '<string>PATH=/bin</string><string>node</string><string>/a &#60;&#38;&#62; 5%</string>'],
  ['win32', '/min "node" "/a <&> 5%%"\r\n'],
] as const)('quotes the command on %s, and stores no other variable', (platform, expected) => {
  const env = { PATH: '/bin', DOCKER_AUTH_CONFIG: 'secret' };
  const text = loginItem('id', platform, '/home', env).text(['node', '/a <&> 5%']);
  expect(text).toContain(expected);
  expect(text).not.toContain('secret');
});

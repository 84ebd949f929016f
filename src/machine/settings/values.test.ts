import { expect, test } from 'vitest';
import { SettingValues } from './values.ts';

test('reads each form of a flag', () => {
  const values = SettingValues.fromArgs('server --a --disable x,y --disable=z= --b'.split(' '));
  expect([values.flags, values.get('disable'), values.items('disable')]).toEqual([
    ['a=true', 'disable=x,y', 'disable=z=', 'b=true'],
    'z=',
    ['x', 'y', 'z='],
  ]);
});

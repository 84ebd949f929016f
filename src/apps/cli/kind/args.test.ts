import { expect, it } from 'vitest';
import { asCommanderArgs } from './args.ts';

it.each([
  ['load --name a docker-image x y', 'load docker-image --name a x y'],
  ['--name cluster delete cluster', 'delete cluster --name cluster'],
  ['-q -v9 --name=a get -A nodes', 'get nodes -q -v9 --name=a -A'],
  ['-v=3 create --config - --retain=true cluster', 'create cluster -v 3 --config - --retain'],
  ['create cluster --retain=false --name=true', 'create cluster --name=true'],
  ['help create cluster', 'help create cluster'],
])('reads "%s"', (given, expected) => {
  expect(asCommanderArgs(given.split(' ')).join(' ')).toBe(expected);
});

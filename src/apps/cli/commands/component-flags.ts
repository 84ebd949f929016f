import { resolve } from 'node:path';
import { UsageError } from '../../../kube/component-base/cli/usage-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Component } from '../../../machine/settings/model/flags.ts';
import { flagName } from '../../../machine/settings/model/flags.ts';
import { findSetting, mapFlagPaths } from '../../../machine/settings/table.ts';
import { optionOf } from '../flags/settings.ts';

const setByUp = [
  'data-dir',
  'secure-port',
  'advertise-address',
  'service-cluster-ip-range',
  'cluster-cidr',
  'node-name',
  'node-ip',
];
const forJoining = ['server', 'join', 'token', 'token-file', 'ca-cert-hash', 'certificate-authority', 'kubeconfig'];

/** Whether --server-flag or --agent-flag takes this setting. */
export const isSettableByFlag = (name: string): boolean => !setByUp.includes(name);

/** Checks "NAME=VALUE" against a component's settings, and resolves paths in it against `baseDir`. */
export function parseComponentFlag(component: Component, text: string, baseDir = process.cwd()): string {
  const given = text.replace(/^--/, '');
  const name = flagName(given);
  const refusal = (problem: string) => new UsageError(`--${component}-flag ${name}: ${problem}.`);
  if (!given.includes('=')) throw refusal('write it as NAME=VALUE');
  if (!isSettableByFlag(name))
    throw refusal(`"skiff up" sets it itself, from its --${name === 'advertise-address' ? 'node-ip' : name}`);
  if (forJoining.includes(name)) throw refusal(`to join another cluster, run "skiff ${component}" with it`);
  const setting = findSetting(component, name);
  if (!setting) throw refusal(`"skiff ${component}" has no such flag (see skiff ${component} --help)`);
  if (given === `${name}=`) return given;
  // Later starts have another working directory.
  const flag = mapFlagPaths(component, given, (path) => resolve(baseDir, path));
  try {
    optionOf(setting).parseArg?.(flag.slice(name.length + 1), undefined);
  } catch (error) {
    const message = messageOf(error);
    throw new UsageError(message.includes(`--${name}`) ? message : `--${name}: ${message}`);
  }
  return flag;
}

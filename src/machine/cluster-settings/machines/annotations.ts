// How a server asks another machine to restart or upgrade, and how that answers: annotations of the machine's Node.
import type { Node } from '../../../kube/api/core/v1.gen.ts';
import { Fields } from '../../../lib/json-fields.ts';
import { jsonParse } from '../../../lib/json-parse.ts';

export const STATUS_ANNOTATION = 'skiff.dev/machine-status';
export const REQUEST_ANNOTATION = 'skiff.dev/machine-request';

/** It carries no setting and no program: a machine only restarts, or runs the package that its owner has installed. */
export interface MachineRequest {
  readonly id: string;
  /** Upgrade to this build. Without it, restart the agent. */
  readonly build?: string;
  /** With `build`: also move to the installed etcd. */
  readonly etcd?: boolean;
}

export interface Outcome {
  /** Of the request. */
  readonly id: string;
  readonly error?: string;
}

const roles = ['server', 'agent', 'worker'] as const;

/** A node has none if its agent runs in the foreground, or is of an earlier release. */
export interface MachineStatus {
  /** A worker is a further node on a server's machine. */
  readonly role: (typeof roles)[number];
  readonly outcome?: Outcome;
}

/** A value that cannot be read counts as none. */
function decode<T>({ metadata }: Node, annotation: string, read: (fields: Fields) => T): T | undefined {
  try {
    return read(new Fields(jsonParse(metadata.annotations?.[annotation] ?? '')));
  } catch {
    return undefined;
  }
}

/** The values end up on a command line. */
function word(fields: Fields, key: string): string {
  if (!/^\w[\w.+-]{0,99}$/.test(fields.string(key))) throw new Error(`${key} is invalid`);
  return fields.string(key);
}

export const requestOf = (node: Node): MachineRequest | undefined =>
  decode(node, REQUEST_ANNOTATION, (fields) => ({
    id: word(fields, 'id'),
    ...(fields.has('build') && { build: word(fields, 'build') }),
    ...(fields.isTrue('etcd') && { etcd: true }),
  }));

const MAX_ERROR_LENGTH = 2000;

/** Another machine's text is shown on an administrator's terminal. */
export const printable = (text: string): string => text.replace(/[^\P{Cc}\n]/gu, ' ').slice(0, MAX_ERROR_LENGTH);

export const decodeOutcome = (fields: Fields): Outcome => ({
  id: word(fields, 'id'),
  ...(fields.has('error') && { error: printable(fields.string('error')) }),
});

export const statusOf = (node: Node): MachineStatus | undefined =>
  decode(node, STATUS_ANNOTATION, (fields) => {
    const role = roles.find((name) => name === fields.string('role'));
    return role && { role, ...(fields.has('outcome') && { outcome: decodeOutcome(fields.object('outcome')) }) };
  });

// Pod annotations for container settings that Docker has and the Kubernetes API lacks.
import { constants } from 'node:os';
import { jsonParse } from '../../../lib/json-parse.ts';

/** "NAME=SOFT:HARD,NAME=SOFT:HARD", with -1 for no limit. */
export const ulimitsAnnotation = (container: string): string => `ulimits.skiff.dev/${container}`;
export const pidsLimitAnnotation = (container: string): string => `pids-limit.skiff.dev/${container}`;
/** A name or a number, in place of the image's STOPSIGNAL. */
export const stopSignalAnnotation = (container: string): string => `stop-signal.skiff.dev/${container}`;
/** "BYTES:FILES", where either may be empty. They only lower containerLogMaxSize and containerLogMaxFiles. */
export const logLimitAnnotation = (container: string): string => `log-limit.skiff.dev/${container}`;
/** A JSON list of the environment variables to remove, such as those of the image. */
export const unsetEnvAnnotation = (container: string): string => `unset-env.skiff.dev/${container}`;

/** Undefined unless the text is a JSON list of strings. */
export function parseNames(text: string): string[] | undefined {
  try {
    const value: unknown = jsonParse(text);
    return Array.isArray(value) && value.every((name) => typeof name === 'string') ? value : undefined;
  } catch {
    return undefined;
  }
}

/** A container needs it in `capabilities.add`, which Pod Security checks, to exceed the runtime's hard limits. */
export const RAISE_LIMITS_CAPABILITY = 'SYS_RESOURCE';

/** Of the Warning event for a limit that the node has set lower than requested. */
export const ULIMIT_CAPPED_REASON = 'UlimitCapped';

/** The resources of setrlimit(2), in the order of their numbers and of /proc/PID/limits on x86 and Arm. */
export const ULIMIT_NAMES = [
  'cpu',
  'fsize',
  'data',
  'stack',
  'core',
  'rss',
  'nproc',
  'nofile',
  'memlock',
  'as',
  'locks',
  'sigpending',
  'msgqueue',
  'nice',
  'rtprio',
  'rttime',
] as const;
export type UlimitName = (typeof ULIMIT_NAMES)[number];

/** Infinity is no limit. */
export interface Ulimit {
  readonly name: UlimitName;
  readonly soft: number;
  readonly hard: number;
}

/** Undefined for invalid text. Values that a number cannot hold exactly, such as 2^63 - 1, mean no limit in practice. */
export function parseLimit(text: string): number | undefined {
  if (!/^(-1|\d{1,20})$/.test(text)) return undefined;
  return text === '-1' || !Number.isSafeInteger(Number(text)) ? Number.POSITIVE_INFINITY : Number(text);
}

const formatLimit = (limit: number) => (Number.isFinite(limit) ? limit : -1);

export const formatUlimits = (ulimits: readonly Ulimit[]): string =>
  ulimits.map(({ name, soft, hard }) => `${name}=${formatLimit(soft)}:${formatLimit(hard)}`).join(',');

/** Undefined for invalid text. */
export function parseUlimits(text: string): Ulimit[] | undefined {
  const ulimits: Ulimit[] = [];
  for (const entry of text.split(',')) {
    const [, given, first = '', second = first] = /^(\w+)=([^:]+)(?::(.+))?$/.exec(entry) ?? [];
    const name = ULIMIT_NAMES.find((known) => known === given);
    const [soft, hard] = [parseLimit(first), parseLimit(second)];
    if (!name || soft === undefined || hard === undefined || soft > hard) return undefined;
    if (ulimits.some((other) => other.name === name)) return undefined;
    ulimits.push({ name, soft, hard });
  }
  return ulimits;
}

/** As glibc, Docker and containerd number them. */
const REAL_TIME = { MIN: 34, MAX: 64 };

/** The number of a signal such as "SIGINT", "int", "2" or "SIGRTMIN+3" on this machine; undefined if there is none. */
export function signalNumber(text: string): number | undefined {
  const name = text.toUpperCase().replace(/^SIG/, '').replace(/^CLD$/, 'CHLD');
  const [, end, offset = 0] = /^RT(MIN(?!-)|MAX(?!\+))([+-]\d\d?)?$/.exec(name) ?? [];
  if (end) {
    const number = (end === 'MIN' ? REAL_TIME.MIN : REAL_TIME.MAX) + Number(offset);
    return number >= REAL_TIME.MIN && number <= REAL_TIME.MAX ? number : undefined;
  }
  if (/^[1-9]\d?$/.test(text)) return Number(text) <= REAL_TIME.MAX ? Number(text) : undefined;
  return Object.entries(constants.signals).find(([known]) => known === `SIG${name}`)?.[1];
}

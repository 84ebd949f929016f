import { readFileSync } from 'node:fs';
import type { Request } from './session.ts';

/** Requests that made the servers differ, with the right outcome. A file holds one on each line, as JSON. */
export interface Recording {
  readonly title: string;
  readonly kind: string;
  readonly requests: readonly Request[];
  /** The status code and the disputed facts of the peer's last response. Null means absent. */
  readonly expected: Readonly<Record<string, string | null>>;
}

export const readRecordings = (file: string): Recording[] =>
  readFileSync(file, 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));

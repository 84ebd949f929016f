import { readFileSync } from 'node:fs';
import { shellQuote } from '../shell-quote.ts';

/**
 * The code of the shell script `name` beside the module `caller`, without "#!", comment lines and empty lines. Call it
 * only in a module named shell-scripts.ts, which the build replaces with its values (scripts/bundle/inline-shell-scripts.ts).
 * Scripts run with `sh -c`, because a shell reads a file piece by piece, and an upgrade replaces the package's files.
 */
export const shellScript = (name: string, caller: string): string =>
  readFileSync(new URL(name, caller), 'utf8')
    .split(/\r?\n/)
    .filter((line) => !/^\s*(#( |!|$)|$)/.test(line))
    .map((line) => `${line}\n`)
    .join('');

export interface ScriptSettings {
  readonly variables?: Readonly<Record<string, string | number>>;
  /** Replace the arguments that the script is started with. */
  readonly args?: readonly string[];
}

/** An executable file's text, for a script whose caller cannot pass its settings. */
export const scriptFile = (code: string, { variables = {}, args }: ScriptSettings = {}): string =>
  [
    '#!/bin/sh',
    ...Object.entries(variables).map(([name, value]) => `${name}=${shellQuote(String(value))}`),
    ...(args ? [['set', '--', ...args.map(shellQuote)].join(' ')] : []),
    code,
  ].join('\n');

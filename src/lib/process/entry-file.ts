import { fileURLToPath } from 'node:url';

/**
 * The path of a program for a worker thread or a child process: NAME.ts beside the calling module in the source, and
 * NAME.mjs beside the bundle in a build. `caller` is `import.meta.url`. The build finds it by the end of its name.
 */
export const entryFile = (name: `${string}-${'child' | 'worker'}`, caller: string): string =>
  fileURLToPath(new URL(`./${name}.${caller.endsWith('.ts') ? 'ts' : 'mjs'}`, caller));

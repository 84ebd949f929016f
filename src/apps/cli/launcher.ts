#!/usr/bin/env node
// The built command: runs the chunks of the pack beside it, with the code cache of an earlier run.
import { basename, join } from 'node:path';
import { printError } from '../../lib/errors/print-error.ts';
import { codeCacheDirectory } from '../../lib/fs/code-cache-files.ts';
import { beforeTuning } from '../../lib/memory/heap-tuner.ts';
import { packageRequire } from '../../lib/package-require.ts';
import { chunkLoader } from './chunk-loader.ts';
import { openCodeCache } from './code-cache.ts';
import { openPack } from './pack.ts';

/** Long enough for a server to handle its first requests, so that their code is cached too. */
const SAVE_AFTER_MS = 1000;
/** These call other functions of the shared chunks than the remaining commands do. */
const OWN_CACHE = ['test', 'plan', 'server', 'agent', 'kube-apiserver', 'kubectl', 'compose'];

// Through a link named "kind". Messages and child processes must name Skiff itself.
if (basename(process.argv[1] ?? '') === 'kind') process.argv.splice(1, 1, import.meta.filename, 'kind');
const words = process.argv.slice(2);
const asksForHelp = words.includes('--help') || words.includes('-h') || words[0] === 'help';
const command = words[words[0] === 'envtest' ? 1 : 0] ?? '';
const use = OWN_CACHE.includes(command) && !asksForHelp ? command : 'command';

// No top-level await: an old Node must be able to parse this file to reach the version check.
launch().catch((error: unknown) => {
  // The code that reports a command's errors is in the pack.
  printError(error);
  process.exit(1);
});

async function launch(): Promise<void> {
  const pack = openPack(join(import.meta.dirname, 'skiff.pack'));
  const cache = openCodeCache(codeCacheDirectory(), use, pack.checksum);
  const load = chunkLoader(pack, cache, packageRequire(import.meta.url));
  let isStarted = false;
  // V8 would reject a cache that was taken with other flags.
  beforeTuning(() => isStarted && cache.save());
  const program: typeof import('./main-program.ts') = load('./main-program.js');
  await program.run(process.argv);
  // A plan reports its verdict with the codes above 2.
  if (process.exitCode && !(use === 'plan' && Number(process.exitCode) > 2)) return;
  isStarted = true;
  process.once('exit', cache.save);
  setTimeout(cache.save, SAVE_AFTER_MS).unref();
}

// lmdb and koffi take 24 MB from npm, mostly sources, debug information and builds for other Node versions. The package
// has their JavaScript as one file each, and their Node-API builds for Linux in the places where they look first.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { thirdPartyNotices } from '../licenses.ts';
import { sbomOf } from '../sbom.ts';
import { fetchPackage, lockedVersion } from './fetch-package.ts';
import { stripElf } from './strip-elf.ts';

const entryPoints = { lmdb: 'dist/index.cjs', koffi: 'src/koffi/index.cjs' };

/** Where each package looks for the native module of a processor architecture, relative to dist/node_modules. */
export const nativeDirs = (cpu: string) => ({
  lmdb: `lmdb/prebuilds/linux-${cpu}`,
  koffi: `koffi/build/koffi/linux_${cpu}`,
});

/** lmdb's own error for a missing native module names no remedy. */
const explainMissingAddon: Plugin = {
  name: 'explain-missing-addon',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node-gyp-build-optional-packages$/ }, ({ path }) => ({ path, namespace: 'addon-loader' }));
    onLoad({ filter: /.*/, namespace: 'addon-loader' }, ({ path }) => ({
      resolveDir: 'node_modules/lmdb',
      contents: `const load = require('${path}/node-gyp-build.js');
        module.exports = (dir) => {
          try {
            load.resolve(dir);
          } catch (cause) {
            throw new Error("Skiff's store needs the optional dependency @lmdb/lmdb-" + process.platform + '-' + process.arch +
              ', which is not installed. Install Skiff again on this machine, with optional dependencies ' +
              '(npm install --include=optional).', { cause });
          }
          return load(dir);
        };`,
    }));
  },
};

/** Writes both packages into `modules`, with the native modules for the given values of `process.arch`. */
export async function addNativeModules(modules: string, cpus: readonly string[], work: string): Promise<void> {
  const write = (file: string, content: string | Buffer) => {
    mkdirSync(dirname(join(modules, file)), { recursive: true });
    writeFileSync(join(modules, file), content);
  };
  // Compiled into LMDB's native module.
  const inputs = ['node_modules/node-addon-api/napi.h'];
  for (const [name, main] of Object.entries(entryPoints)) {
    const { metafile } = await build({
      entryPoints: [join('node_modules', name, main)],
      outfile: join(modules, name, main),
      bundle: true,
      platform: 'node',
      // msgpackr-extract only speeds up an encoding that Skiff does not use.
      external: ['@koromix/*', 'msgpackr-extract', 'bun:ffi'],
      plugins: [explainMissingAddon],
      sourcemap: 'external',
      minifyWhitespace: true,
      lineLimit: 200,
      legalComments: 'none',
      metafile: true,
      logLevel: 'error',
    });
    inputs.push(...Object.keys(metafile.inputs));
    write(`${name}/package.json`, JSON.stringify({ name, version: lockedVersion(name), main }));
  }
  write('THIRD-PARTY-NOTICES.txt', thirdPartyNotices(inputs));

  const unpacked: string[] = [];
  for (const cpu of cpus) {
    const dirs = nativeDirs(cpu);
    const lmdb = fetchPackage(`@lmdb/lmdb-linux-${cpu}`, work);
    for (const file of ['node.napi.glibc.node', 'node.napi.musl.node'])
      write(join(dirs.lmdb, file), stripElf(readFileSync(join(lmdb, file))));
    // Skiff only calls glibc through koffi.
    const koffi = fetchPackage(`@koromix/koffi-linux-${cpu}`, work);
    write(join(dirs.koffi, 'koffi.node'), readFileSync(join(koffi, `linux_${cpu}/koffi.node`)));
    unpacked.push(lmdb, koffi);
  }
  write('sbom.cdx.json', sbomOf(inputs, unpacked));
}

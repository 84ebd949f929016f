import { existsSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { fileURLToPath } from 'node:url';

/** These load native modules, and so are not bundled. The package has them in dist/node_modules, and a checkout beside dist. */
export const NATIVE_PACKAGES: readonly string[] = ['lmdb', 'koffi'];

export type PackageRequire = (name: string) => ReturnType<NodeJS.Require>;

/**
 * `require` for the module at `url`. It loads the libraries in dist/node_modules by their paths, because Yarn's Plug'n'Play
 * resolves only the names in package.json.
 */
export function packageRequire(url: string): PackageRequire {
  const require = createRequire(url);
  return (name) => {
    if (isBuiltin(name)) return require(name);
    const bundled = fileURLToPath(new URL(`node_modules/${name}`, url));
    return require(existsSync(bundled) ? bundled : name);
  };
}

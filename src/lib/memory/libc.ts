import { packageRequire } from '../package-require.ts';

function load(declaration: string) {
  const koffi: typeof import('koffi') = packageRequire(import.meta.url)('koffi');
  return koffi.load('libc.so.6').func(declaration);
}

/** A function of glibc that Node has no binding for. Throws without glibc or koffi's native module. */
export const libcFunction = (
  declaration: string,
): ((...args: readonly (number | bigint | Int32Array | Uint8Array)[]) => number) => load(declaration);

/** `libcFunction` for a call that can block. It runs in libuv's thread pool, and its errno is not available. */
export function asyncLibcFunction(declaration: string): (...args: readonly (number | string)[]) => Promise<number> {
  const call = load(declaration);
  return (...args) =>
    new Promise((resolve, reject) =>
      call.async(...args, (error: unknown, result: number) => (error ? reject(error) : resolve(result))),
    );
}

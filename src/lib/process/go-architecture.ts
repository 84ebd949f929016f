const GO_ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' };

/** How releases of Go programs name a value of `process.arch`. */
export const goArchitecture = (arch: string): string => GO_ARCHITECTURES[arch] ?? arch;

/** BOINC's names for each platform. */
const boincNames = {
  'linux/amd64': ['x86_64-pc-linux-gnu', 'x86_64-alpine-linux-musl'],
  'linux/arm64': ['aarch64-unknown-linux-gnu', 'aarch64-alpine-linux-musl'],
  'linux/arm': ['arm-unknown-linux-gnueabihf'],
  'linux/386': ['i686-pc-linux-gnu'],
  'linux/ppc64le': ['powerpc64le-unknown-linux-gnu'],
  'linux/riscv64': ['riscv64-unknown-linux-gnu'],
  'darwin/amd64': ['x86_64-apple-darwin'],
  'darwin/arm64': ['arm64-apple-darwin'],
  'freebsd/amd64': ['x86_64-pc-freebsd'],
  'windows/amd64': ['windows_x86_64'],
  'windows/arm64': ['windows_arm64'],
  'windows/386': ['windows_intelx86'],
  'android/arm64': ['aarch64-android-linux-gnu'],
  'android/arm': ['arm-android-linux-gnu'],
  'android/amd64': ['x86_64-android-linux-gnu'],
  'android/386': ['x86-android-linux-gnu'],
};

/** A script, which runs on every platform that has a shell. */
export const ANY_PLATFORM = 'any';

export const platforms: readonly string[] = [ANY_PLATFORM, ...Object.keys(boincNames)];

/** Whether hosts have /bin/sh for the wrapper. The others run only programs that use BOINC's library. */
export const hasShell = (platform: string): boolean => !/^(windows|android)\//.test(platform);

const byBoincName = new Map(
  Object.entries(boincNames).flatMap(([platform, names]) => names.map((name) => [name, platform] as const)),
);

export const boincPlatforms: readonly string[] = [...byBoincName.keys()];
export const platformOfBoinc = (name: string): string | undefined => byBoincName.get(name);

const byMachine = new Map([
  ['x86_64', 'linux/amd64'],
  ['aarch64', 'linux/arm64'],
  ['armv7l', 'linux/arm'],
  ['i686', 'linux/386'],
  ['ppc64le', 'linux/ppc64le'],
  ['riscv64', 'linux/riscv64'],
]);

/** `machine` is the output of `uname -m` on Linux. */
export const platformOfMachine = (machine: string): string | undefined => byMachine.get(machine);

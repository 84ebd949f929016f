import { ANY_PLATFORM, hasShell } from '../api/platforms.ts';

export const HEADER_BYTES = 4096;

const elfMachines = new Map([
  [3, '386'],
  [21, 'ppc64le'],
  [40, 'arm'],
  [62, 'amd64'],
  [183, 'arm64'],
  [243, 'riscv64'],
]);
const ELF_FREEBSD = 9;
const machCpus = new Map([
  [0x01000007, 'darwin/amd64'],
  [0x0100000c, 'darwin/arm64'],
]);

const peMachines = new Map([
  [0x14c, 'windows/386'],
  [0x8664, 'windows/amd64'],
  [0xaa64, 'windows/arm64'],
]);
const PE_OFFSET_AT = 0x3c;
/** Android's dynamic linker, or the name of the note that its toolchain adds. */
const ANDROID = /\/system\/bin\/linker|Android\0/;

function windowsPlatform(header: Buffer): string | undefined {
  const at = header.length >= PE_OFFSET_AT + 4 ? header.readUInt32LE(PE_OFFSET_AT) : header.length;
  const isPe = at + 6 <= header.length && header.toString('latin1', at, at + 4) === 'PE\0\0';
  return isPe ? peMachines.get(header.readUInt16LE(at + 4)) : undefined;
}

/** Whether a program with the `detected` platform may be given for another. Android runs static Linux programs. */
export const runsOn = (detected: string, platform: string): boolean =>
  detected === ANY_PLATFORM
    ? hasShell(platform)
    : [platform, platform.replace('android/', 'linux/')].includes(detected);

/** The platform of a program, from its first bytes; undefined if they do not tell. Throws for one that cannot run. */
export function detectPlatform(header: Buffer): string | undefined {
  const text = header.toString('latin1');
  if (text.startsWith('MZ')) return windowsPlatform(header);
  if (/^(\xef\xbb\xbf#!|\xff\xfe#|\xfe\xff\0#)/.test(text))
    throw new Error('the script starts with a byte order mark; save it as UTF-8 without one');
  if (/^#![^\n]*\r/.test(text)) throw new Error('the script has Windows line endings; convert them to LF');
  if (text.startsWith('#!')) return ANY_PLATFORM;
  if (header.length < 20) return undefined;
  if (header.readUInt32LE(0) === 0xfeedfacf) return machCpus.get(header.readUInt32LE(4));
  const architecture = text.startsWith('\x7fELF') ? elfMachines.get(header.readUInt16LE(18)) : undefined;
  const system = header[7] === ELF_FREEBSD ? 'freebsd' : ANDROID.test(text) ? 'android' : 'linux';
  return architecture && `${system}/${architecture}`;
}

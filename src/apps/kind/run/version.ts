import { skiffVersion } from '../../../lib/version.ts';

/** The release of kind whose command line and file this follows. Scripts compare it with their minimum. */
export const KIND_VERSION = '0.33.0';

const platform = `${process.platform.replace('win32', 'windows')}/${process.arch.replace('x64', 'amd64')}`;

/** kind has Go's version in the third place. */
export const versionLine = `kind v${KIND_VERSION} skiff${skiffVersion} ${platform}`;

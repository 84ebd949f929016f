const CONFINE = 'mount --bind "$1" "$1" && mount -o remount,bind,nosymfollow "$1" && shift && exec "$@"';

/**
 * The start of a command line whose program follows no symlink and sees no mount in `dir`. A pod could otherwise replace
 * a directory by a link to the host's files while root reads or fills it.
 */
export const confinedTo = (dir: string): string[] =>
  process.getuid?.() === 0 ? ['unshare', '--mount', '--propagation=slave', '/bin/sh', '-c', CONFINE, 'sh', dir] : [];

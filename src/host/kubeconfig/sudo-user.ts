import { spawnSync } from 'node:child_process';

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** The user who ran this command through sudo. */
export function sudoUser(env: NodeJS.ProcessEnv): (Account & { readonly home: string }) | undefined {
  const uid = Number(env.SUDO_UID);
  if (process.getuid?.() !== 0 || !(uid > 0)) return undefined;
  const { stdout } = spawnSync('getent', ['passwd', String(uid)], { encoding: 'utf8', timeout: 60_000 });
  const [, , , gid, , home] = (stdout ?? '').split(':');
  return home ? { uid, gid: Number(gid), home } : undefined;
}

/** Runs synchronous `work` as `account` if this is root: new files are theirs, and their symlinks gain no rights. */
export function asAccount<T>(account: Account, work: () => T): T {
  if (process.geteuid?.() !== 0 || account.uid === 0) return work();
  const gid = process.getegid?.() ?? 0;
  try {
    process.setegid?.(account.gid);
    process.seteuid?.(account.uid);
    return work();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(gid);
  }
}

import { existsSync } from 'node:fs';

export const hostHasSeLinux = (): boolean => existsSync('/sys/fs/selinux/enforce');

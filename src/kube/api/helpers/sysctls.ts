/** Sysctls that affect only their own pod, with the minor version of Kubernetes that declared them safe. */
const safeSince: readonly (readonly [since: number, name: string])[] = [
  [0, 'kernel.shm_rmid_forced'],
  [0, 'net.ipv4.ip_local_port_range'],
  [0, 'net.ipv4.tcp_syncookies'],
  [0, 'net.ipv4.ping_group_range'],
  [0, 'net.ipv4.ip_unprivileged_port_start'],
  [27, 'net.ipv4.ip_local_reserved_ports'],
  [29, 'net.ipv4.tcp_keepalive_time'],
  [29, 'net.ipv4.tcp_fin_timeout'],
  [29, 'net.ipv4.tcp_keepalive_intvl'],
  [29, 'net.ipv4.tcp_keepalive_probes'],
  [32, 'net.ipv4.tcp_rmem'],
  [32, 'net.ipv4.tcp_wmem'],
  [37, 'net.ipv4.tcp_slow_start_after_idle'],
  [37, 'net.ipv4.tcp_notsent_lowat'],
];

export const safeSysctls = (minor: number): string[] =>
  safeSince.filter(([since]) => since <= minor).map(([, name]) => name);

export const netSysctl = (name: string): boolean => name.startsWith('net.');
export const ipcSysctl = (name: string): boolean => /^(kernel\.(sem$|shm|msg)|fs\.mqueue\.)/.test(name);
export const userSysctl = (name: string): boolean => name.startsWith('user.');

/** sysctl.d(5): if the first separator is a slash, dots and slashes swap roles. */
export const dottedSysctl = (name: string): string =>
  /^[^.]*\//.test(name) ? name.replaceAll(/[./]/g, (separator) => (separator === '.' ? '/' : '.')) : name;

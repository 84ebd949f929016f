import { dottedSysctl, ipcSysctl, netSysctl, userSysctl } from '../../../kube/api/helpers/sysctls.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { firstProblem, type StringMap } from './setting.ts';

export const NAMESPACED_SYSCTLS =
  'kernel.shm*, kernel.msg*, kernel.sem, kernel.domainname, fs.mqueue.*, net.* and user.*';

/** For a dotted name or prefix. */
export const isNamespacedSysctl = (name: string): boolean =>
  /^[a-z0-9_./-]+$/.test(name) &&
  (netSysctl(name) || ipcSysctl(name) || userSysctl(name) || name === 'kernel.domainname');

/** What is wrong with `defaultPodSysctls`. */
export function defaultSysctlsProblem(sysctls: StringMap): string | undefined {
  const names = Object.keys(sysctls).map(dottedSysctl);
  return firstProblem(names, (name) => {
    if (!isNamespacedSysctl(name) || /[./_-]$|[./]{2}/.test(name))
      return `${quote(name)} is not a sysctl within ${NAMESPACED_SYSCTLS}`;
    return names.indexOf(name) === names.lastIndexOf(name) ? undefined : `${quote(name)} is given twice`;
  });
}

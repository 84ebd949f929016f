/** https://kubernetes.io/docs/tasks/configure-pod-container/security-context/ */

import type {
  AppArmorProfile,
  PodSecurityContext,
  SeccompProfile,
  SecurityContext,
  Sysctl,
} from '../../../../kube/api/core/v1.gen.ts';
import { dottedSysctl, ipcSysctl, netSysctl } from '../../../../kube/api/helpers/sysctls.ts';
import {
  emptyString,
  invalid,
  invalidIf,
  maxBytes,
  oneOf,
  present,
  required,
  unique,
} from '../../../../kube/api/validation/constraints.ts';
import { descendingPath, unixId } from '../../../../kube/api/validation/formats.ts';
import {
  asContext,
  at,
  define,
  each,
  firstError,
  type Rule,
  when,
  whenParent,
} from '../../../../kube/api/validation/rules.ts';
import { goValue } from '../shared/go-value.ts';
import { windowsOptions } from './pod-os.ts';
import type { PodScope } from './pod-scope.ts';

const profileType = oneOf('Localhost', 'RuntimeDefault', 'Unconfined');
const isLocalhost = ({ type }: SeccompProfile | AppArmorProfile): boolean => type === 'Localhost';

const seccompProfile = define<SeccompProfile>(() => ({
  type: required(profileType, 'type is required when seccompProfile is set'),
  localhostProfile: whenParent(
    isLocalhost,
    [present('must be set when seccomp type is Localhost'), descendingPath],
    invalid('can only be set when seccomp type is Localhost', (_, profile) => goValue('SeccompProfile', profile)),
  ),
  oci: invalidIf((_, { type }) => String(type) !== 'OCI', 'may only be specified when `type` is "OCI"', emptyString),
}));

const appArmorProfile = define<AppArmorProfile>(() =>
  firstError(
    { type: required(profileType, 'type is required when appArmorProfile is set') },
    {
      localhostProfile: whenParent(
        isLocalhost,
        required(
          [invalidIf((name) => name.trim() !== name, 'must not be padded with whitespace'), maxBytes(4095)],
          'must be set when AppArmor type is Localhost',
        ),
        invalid('can only be set when AppArmor type is Localhost'),
      ),
    },
  ),
);

export const ADDS_SYS_ADMIN = '`capabilities.Add` CAP_SYS_ADMIN';

const escalates = (how: string): Rule<unknown, SecurityContext> =>
  invalid(`cannot set \`allowPrivilegeEscalation\` to false and ${how}`, (_value, _, context) =>
    goValue('SecurityContext', context),
  );

export const containerSecurity = define<SecurityContext, PodScope>(() => [
  {
    runAsUser: unixId,
    runAsGroup: unixId,
    procMount: [
      oneOf('Default', 'Unmasked'),
      invalidIf(
        (mount, _, { spec }) => mount === 'Unmasked' && spec.hostUsers !== false,
        '`hostUsers` must be false to use `Unmasked`',
      ),
    ],
    seccompProfile,
  },
  when(
    ({ allowPrivilegeEscalation }) => allowPrivilegeEscalation === false,
    asContext(
      when(({ privileged }) => privileged, escalates('`privileged` to true')),
      when(({ capabilities }) => capabilities?.add?.includes('CAP_SYS_ADMIN'), escalates(ADDS_SYS_ADMIN)),
    ),
  ),
  { windowsOptions, appArmorProfile },
]);

const segment = '[a-z0-9]([-_a-z0-9]*[a-z0-9])?';
const sysctlSource = `^(${segment}[\\./])*${segment}$`;
const sysctlPattern = new RegExp(sysctlSource);

const sysctl = define<Sysctl, PodScope>(() => ({
  name: required([
    firstError(
      invalidIf(
        (name) => name.length > 253 || !sysctlPattern.test(name),
        `must have at most 253 characters and match regex ${sysctlSource}`,
      ),
      unique(),
    ),
    invalidIf(
      (name, _, { spec }) => spec.hostNetwork && netSysctl(dottedSysctl(name)),
      "may not be specified when 'hostNetwork' is true",
    ),
    invalidIf(
      (name, _, { spec }) => spec.hostIPC && ipcSysctl(dottedSysctl(name)),
      "may not be specified when 'hostIPC' is true",
    ),
  ]),
}));

export const podSecurity = define<PodSecurityContext, PodScope>(() => [
  { fsGroup: unixId, runAsUser: unixId, runAsGroup: unixId, supplementalGroups: each(unixId) },
  when(
    (_context, _, { spec }) => spec.shareProcessNamespace && spec.hostPID,
    at(
      'shareProcessNamespace',
      invalid('ShareProcessNamespace and HostPID cannot both be enabled', () => true),
    ),
  ),
  {
    sysctls: each(sysctl),
    fsGroupChangePolicy: oneOf('Always', 'OnRootMismatch'),
    seccompProfile,
    windowsOptions,
    appArmorProfile,
    supplementalGroupsPolicy: oneOf('Merge', 'Strict'),
    seLinuxChangePolicy: oneOf('Recursive'),
  },
]);

import type {
  AppArmorProfile,
  PodSpec,
  SeccompProfile,
  SecurityContext,
  Sysctl,
  WindowsSecurityContextOptions,
} from '../../api/core/v1.gen.ts';
import { dns1123SubdomainProblems } from '../../api/names.ts';
import { dottedSysctl, ipcSysctl, netSysctl } from '../../api/sysctls.ts';
import {
  addAll,
  checkDescendingPath,
  checkOptionalEnum,
  type FieldErrorList,
  idProblems,
} from '../../api/validation/values.ts';
import { asJson, fieldErrors, type Path } from '../../schema/field-error.ts';
import { goValue } from './go-value.ts';

const profileTypes = ['Localhost', 'RuntimeDefault', 'Unconfined'];
const MAX_PROFILE = 4095;
const MAX_SYSCTL = 253;
const segment = '[a-z0-9]([-_a-z0-9]*[a-z0-9])?';
const sysctl = `^(${segment}[\\./])*${segment}$`;
const sysctlPattern = new RegExp(sysctl);

function checkId(id: number | undefined, path: Path, found: FieldErrorList): void {
  if (id !== undefined) addAll(found, path, id, idProblems(id));
}

/** https://kubernetes.io/docs/tasks/configure-pod-container/security-context/ */
export function checkSecurityContext(
  context: SecurityContext,
  hostUsers: boolean,
  path: Path,
  found: FieldErrorList,
): void {
  checkId(context.runAsUser, path.child('runAsUser'), found);
  checkId(context.runAsGroup, path.child('runAsGroup'), found);
  if (context.procMount !== undefined) checkProcMount(context.procMount, hostUsers, path.child('procMount'), found);
  if (context.seccompProfile) checkSeccomp(context.seccompProfile, path.child('seccompProfile'), found);
  if (context.allowPrivilegeEscalation === false) {
    const refuse = (what: string): void => {
      const why = `cannot set \`allowPrivilegeEscalation\` to false and ${what}`;
      found.push(fieldErrors.invalid(path, goValue('SecurityContext', context), why));
    };
    if (context.privileged) refuse('`privileged` to true');
    for (const capability of context.capabilities?.add ?? []) {
      if (capability === 'CAP_SYS_ADMIN') refuse('`capabilities.Add` CAP_SYS_ADMIN');
    }
  }
  if (context.windowsOptions) checkWindows(context.windowsOptions, path.child('windowsOptions'), found);
  if (context.appArmorProfile) checkAppArmor(context.appArmorProfile, path.child('appArmorProfile'), found);
}

function checkProcMount(mount: string, hostUsers: boolean, path: Path, found: FieldErrorList): void {
  const all = ['Default', 'Unmasked'];
  if (!all.includes(mount)) found.push(fieldErrors.notSupported(path, mount, all));
  else if (mount === 'Unmasked' && hostUsers) {
    found.push(fieldErrors.invalid(path, mount, '`hostUsers` must be false to use `Unmasked`'));
  }
}

function checkSeccomp(profile: SeccompProfile, path: Path, found: FieldErrorList): void {
  const { type, localhostProfile } = profile;
  if (!type) found.push(fieldErrors.required(path.child('type'), 'type is required when seccompProfile is set'));
  else if (!profileTypes.includes(type)) found.push(fieldErrors.notSupported(path.child('type'), type, profileTypes));
  const at = path.child('localhostProfile');
  if (type === 'Localhost') {
    if (localhostProfile === undefined) {
      found.push(fieldErrors.required(at, 'must be set when seccomp type is Localhost'));
    } else checkDescendingPath(localhostProfile, at, found);
  } else if (localhostProfile !== undefined) {
    found.push(
      fieldErrors.invalid(at, goValue('SeccompProfile', profile), 'can only be set when seccomp type is Localhost'),
    );
  }
}

function checkAppArmor({ type, localhostProfile }: AppArmorProfile, path: Path, found: FieldErrorList): void {
  const at = path.child('localhostProfile');
  const missing = 'must be set when AppArmor type is Localhost';
  if (type === 'Localhost') {
    if (localhostProfile === undefined) found.push(fieldErrors.required(at, missing));
    else if (localhostProfile.trim() !== localhostProfile) {
      found.push(fieldErrors.invalid(at, localhostProfile, 'must not be padded with whitespace'));
    } else if (localhostProfile === '') found.push(fieldErrors.required(at, missing));
    if (Buffer.byteLength(localhostProfile ?? '') > MAX_PROFILE) found.push(fieldErrors.tooLong(at, MAX_PROFILE));
  } else if (type === 'RuntimeDefault' || type === 'Unconfined') {
    if (localhostProfile !== undefined) {
      found.push(fieldErrors.invalid(at, localhostProfile, 'can only be set when AppArmor type is Localhost'));
    }
  } else if (!type)
    found.push(fieldErrors.required(path.child('type'), 'type is required when appArmorProfile is set'));
  else found.push(fieldErrors.notSupported(path.child('type'), type, profileTypes));
}

const MAX_CREDENTIAL_SPEC = 64 * 1024;
const MAX_DOMAIN = 256;
const MAX_USER = 104;
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
const control = /[\x00-\x1f\x7f]/;
const netBios = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/;
const domainPart = '[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?';
const domainName = new RegExp(`^${domainPart}(?:\\.${domainPart})*$`);

/** DOMAIN\USER, or a user alone. */
function userNameProblems(name: string): readonly string[] {
  if (name === '') return ['runAsUserName cannot be an empty string'];
  if (control.test(name)) return ['runAsUserName cannot contain control characters'];
  const parts = name.split('\\');
  if (parts.length > 2) return ['runAsUserName cannot contain more than one backslash'];
  const user = parts.at(-1) ?? '';
  const domain = parts.length === 2 ? (parts[0] ?? '') : undefined;
  const found: string[] = [];
  if ((domain?.length ?? 0) >= MAX_DOMAIN) {
    found.push(`runAsUserName's Domain length must be under ${MAX_DOMAIN} characters`);
  }
  if (domain !== undefined && !netBios.test(domain) && !domainName.test(domain)) {
    found.push("runAsUserName's Domain doesn't match the NetBios nor the DNS format");
  }
  if (user === '') found.push("runAsUserName's User cannot be empty");
  else if (user.length > MAX_USER) {
    found.push(`runAsUserName's User length must not be longer than ${MAX_USER} characters`);
  }
  if (/^[. ]+$/.test(user)) found.push("runAsUserName's User cannot contain only periods or spaces");
  if (/["/\\:;|=,+*?<>@[\]]/.test(user)) {
    found.push(`runAsUserName's User cannot contain the following characters: "/\\:;|=,+*?<>@[]`);
  }
  return found;
}

function checkWindows(options: WindowsSecurityContextOptions, path: Path, found: FieldErrorList): void {
  const { gmsaCredentialSpecName, gmsaCredentialSpec, runAsUserName } = options;
  if (gmsaCredentialSpecName !== undefined) {
    const at = path.child('gmsaCredentialSpecName');
    addAll(found, at, asJson(gmsaCredentialSpecName), dns1123SubdomainProblems(gmsaCredentialSpecName));
  }
  if (gmsaCredentialSpec === '') {
    const why = 'gmsaCredentialSpec cannot be an empty string';
    found.push(fieldErrors.invalid(path.child('gmsaCredentialSpec'), asJson(gmsaCredentialSpec), why));
  }
  if (gmsaCredentialSpec !== undefined && Buffer.byteLength(gmsaCredentialSpec) > MAX_CREDENTIAL_SPEC) {
    const why = `gmsaCredentialSpec size must be under ${MAX_CREDENTIAL_SPEC / 1024} KiB`;
    found.push(fieldErrors.invalid(path.child('gmsaCredentialSpec'), asJson(gmsaCredentialSpec), why));
  }
  if (runAsUserName !== undefined) {
    addAll(found, path.child('runAsUserName'), asJson(runAsUserName), userNameProblems(runAsUserName));
  }
}

/** Whose namespace a kernel parameter is of; what has none cannot be set for a pod by itself. */

export function checkPodSecurityContext(spec: PodSpec, path: Path, found: FieldErrorList): void {
  const context = spec.securityContext;
  if (!context) return;
  checkId(context.fsGroup, path.child('fsGroup'), found);
  checkId(context.runAsUser, path.child('runAsUser'), found);
  checkId(context.runAsGroup, path.child('runAsGroup'), found);
  context.supplementalGroups?.forEach((group, i) => {
    checkId(group, path.child('supplementalGroups').index(i), found);
  });
  if (spec.shareProcessNamespace && spec.hostPID) {
    const why = 'ShareProcessNamespace and HostPID cannot both be enabled';
    found.push(fieldErrors.invalid(path.child('shareProcessNamespace'), true, why));
  }
  if (context.sysctls) checkSysctls(context.sysctls, spec, path.child('sysctls'), found);
  const { fsGroupChangePolicy, supplementalGroupsPolicy, seLinuxChangePolicy } = context;
  checkOptionalEnum(fsGroupChangePolicy, ['Always', 'OnRootMismatch'], path.child('fsGroupChangePolicy'), found);
  if (context.seccompProfile) checkSeccomp(context.seccompProfile, path.child('seccompProfile'), found);
  if (context.windowsOptions) checkWindows(context.windowsOptions, path.child('windowsOptions'), found);
  if (context.appArmorProfile) checkAppArmor(context.appArmorProfile, path.child('appArmorProfile'), found);
  checkOptionalEnum(supplementalGroupsPolicy, ['Merge', 'Strict'], path.child('supplementalGroupsPolicy'), found);
  checkOptionalEnum(seLinuxChangePolicy, ['Recursive'], path.child('seLinuxChangePolicy'), found);
}

function checkSysctls(sysctls: readonly Sysctl[], spec: PodSpec, path: Path, found: FieldErrorList): void {
  const names = new Set<string>();
  for (const [i, { name }] of sysctls.entries()) {
    const at = path.index(i).child('name');
    const dotted = dottedSysctl(name);
    if (!name) found.push(fieldErrors.required(at));
    else if (name.length > MAX_SYSCTL || !sysctlPattern.test(name)) {
      const why = `must have at most ${MAX_SYSCTL} characters and match regex ${sysctl}`;
      found.push(fieldErrors.invalid(at, name, why));
    } else if (names.has(name)) found.push(fieldErrors.duplicate(at, name));
    if (spec.hostNetwork && netSysctl(dotted)) {
      found.push(fieldErrors.invalid(at, name, "may not be specified when 'hostNetwork' is true"));
    } else if (spec.hostIPC && ipcSysctl(dotted)) {
      found.push(fieldErrors.invalid(at, name, "may not be specified when 'hostIPC' is true"));
    }
    names.add(name);
  }
}

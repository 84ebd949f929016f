import type { PodSpec, SecurityContext } from '../../api/core/v1.gen.ts';
import type { FieldErrorList } from '../../api/validation/values.ts';
import { fieldErrors, type Path } from '../../schema/field-error.ts';
import { wasGivenEmpty } from '../../schema/given-empty.ts';

const containerKinds = ['initContainers', 'containers', 'ephemeralContainers'] as const;

export function checkHostUsers(spec: PodSpec, path: Path, found: FieldErrorList): void {
  if (spec.hostUsers !== false) return;
  const why = 'when `hostUsers` is false';
  for (const [shared, field] of [
    [spec.hostNetwork, 'hostNetwork'],
    [spec.hostPID, 'HostPID'],
    [spec.hostIPC, 'HostIPC'],
  ] as const) {
    if (shared) found.push(fieldErrors.forbidden(path.child(field), why));
  }
  for (const kind of containerKinds) {
    for (const [i, { volumeDevices }] of (spec[kind] ?? []).entries()) {
      if (!volumeDevices?.length) continue;
      found.push(fieldErrors.forbidden(path.child(kind).index(i).child('volumeDevices'), why));
    }
  }
}

/** Containers that are processes of a Windows host are so together, and have its network. */
export function checkHostProcess(spec: PodSpec, path: Path, found: FieldErrorList): void {
  const whole = spec.securityContext?.windowsOptions?.hostProcess;
  let containers = 0;
  let processes = 0;
  for (const kind of containerKinds) {
    spec[kind]?.forEach(({ securityContext }: { readonly securityContext?: SecurityContext }, i: number) => {
      containers++;
      const own = securityContext?.windowsOptions?.hostProcess;
      if (whole !== undefined && own !== undefined && whole !== own) {
        const at = path.child(kind).index(i).child('securityContext', 'windowsOptions', 'hostProcess');
        const why = `pod hostProcess value must be identical if both are specified, was ${whole}`;
        found.push(fieldErrors.invalid(at, own, why));
      }
      if (own ?? whole) processes++;
    });
  }
  if (processes === 0) return;
  if (processes !== containers) {
    const why = 'If pod contains any hostProcess containers then all containers must be HostProcess containers';
    found.push(fieldErrors.invalid(path, '', why));
  }
  if (!spec.hostNetwork) {
    const why = 'hostNetwork must be true if pod contains any hostProcess containers';
    found.push(fieldErrors.invalid(path.child('hostNetwork'), false, why));
  }
}

const WINDOWS = 'cannot be set for a windows pod';

/** What has no meaning on Windows, in Kubernetes' order: some of a pod's own fields are among those of its context. */
const notOnWindows = [
  'appArmorProfile',
  'seLinuxOptions',
  'hostUsers',
  'hostPID',
  'hostIPC',
  'seccompProfile',
  'fsGroup',
  'fsGroupChangePolicy',
  'sysctls',
  'shareProcessNamespace',
  'runAsUser',
  'runAsGroup',
  'supplementalGroups',
  'supplementalGroupsPolicy',
  'seLinuxChangePolicy',
] as const;
const containersNotOnWindows = [
  'appArmorProfile',
  'seLinuxOptions',
  'seccompProfile',
  'capabilities',
  'readOnlyRootFilesystem',
  'privileged',
  'allowPrivilegeEscalation',
  'procMount',
  'runAsUser',
  'runAsGroup',
] as const satisfies readonly (keyof SecurityContext)[];

export function checkOs(spec: PodSpec, path: Path, found: FieldErrorList): void {
  const name: string = spec.os?.name ?? '';
  if (name === '') found.push(fieldErrors.required(path.child('os', 'name')));
  else if (name === 'linux') checkLinux(spec, path, found);
  else if (name === 'windows') checkWindows(spec, path, found);
  else found.push(fieldErrors.notSupported(path.child('os'), name, ['linux', 'windows']));
}

function checkLinux(spec: PodSpec, path: Path, found: FieldErrorList): void {
  const own: [PodSpec['securityContext'], Path] = [spec.securityContext, path.child('securityContext')];
  for (const [context, at] of [own, ...containerContexts(spec, path)]) {
    if (context?.windowsOptions === undefined) continue;
    found.push(fieldErrors.forbidden(at.child('windowsOptions'), 'windows options cannot be set for a linux pod'));
  }
}

function checkWindows(spec: PodSpec, path: Path, found: FieldErrorList): void {
  const { securityContext: context = {} } = spec;
  for (const field of notOnWindows) {
    if (field === 'hostPID' || field === 'hostIPC') {
      if (spec[field]) found.push(fieldErrors.forbidden(path.child(field), WINDOWS));
    } else if (field === 'hostUsers' || field === 'shareProcessNamespace') {
      if (spec[field] !== undefined) found.push(fieldErrors.forbidden(path.child(field), WINDOWS));
    } else if (context[field] !== undefined || (field === 'supplementalGroups' && wasGivenEmpty(context, field))) {
      found.push(fieldErrors.forbidden(path.child('securityContext', field), WINDOWS));
    }
  }
  for (const [context, at] of containerContexts(spec, path)) {
    for (const field of containersNotOnWindows) {
      if (context?.[field] !== undefined) found.push(fieldErrors.forbidden(at.child(field), WINDOWS));
    }
  }
}

/** The security contexts of containers with their places. */
function containerContexts(spec: PodSpec, path: Path): [SecurityContext | undefined, Path][] {
  return containerKinds.flatMap((kind) =>
    (spec[kind] ?? []).map(({ securityContext }, i): [SecurityContext | undefined, Path] => [
      securityContext,
      path.child(kind).index(i).child('securityContext'),
    ]),
  );
}

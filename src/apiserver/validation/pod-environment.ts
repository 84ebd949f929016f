import type { EnvFromSource, EnvVar, FileKeySelector, PodSpec } from '../../api/core/v1.gen.ts';
import {
  addAll,
  checkLabel1123,
  checkNoBacksteps,
  checkSubdomain,
  configKeyProblems,
  environmentNameProblems,
  type FieldErrorList,
  required,
} from '../../api/validation/values.ts';
import { fieldErrors, type Path } from '../../schema/field-error.ts';
import { subdomainName } from '../metadata/names.ts';
import { checkFieldRef, checkResourceFieldRef } from './downward-api.ts';

const environmentFields = [
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  'spec.nodeName',
  'spec.serviceAccountName',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs',
];
const ONE_FIELD = 'may not have more than one field specified at a time';

export function checkEnvironment(variables: readonly EnvVar[], path: Path, found: FieldErrorList): void {
  variables.forEach(({ name, value, valueFrom }, i) => {
    // As nearly all are.
    if (!valueFrom && name && environmentNameProblems(name).length === 0) return;
    const at = path.index(i);
    if (required(name, at, 'name', found)) addAll(found, at.child('name'), name, environmentNameProblems(name));
    if (!valueFrom) return;
    const from = at.child('valueFrom');
    const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef, fileKeyRef } = valueFrom;
    if (fieldRef) checkFieldRef(fieldRef, environmentFields, from.child('fieldRef'), found);
    if (resourceFieldRef) checkResourceFieldRef(resourceFieldRef, false, from.child('resourceFieldRef'), found);
    if (configMapKeyRef) checkKeyRef(configMapKeyRef, from.child('configMapKeyRef'), found);
    if (secretKeyRef) checkKeyRef(secretKeyRef, from.child('secretKeyRef'), found);
    if (fileKeyRef) checkFileKeyRef(fileKeyRef, from.child('fileKeyRef'), found);
    const sources = [fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef, fileKeyRef].filter(Boolean).length;
    if (sources === 0) {
      const why =
        'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`';
      found.push(fieldErrors.invalid(from, '', why));
    } else if (value) found.push(fieldErrors.invalid(from, '', 'may not be specified when `value` is not empty'));
    else if (sources > 1) found.push(fieldErrors.invalid(from, '', ONE_FIELD));
  });
}

function checkKeyRef({ name, key }: { name?: string; key: string }, path: Path, found: FieldErrorList): void {
  checkSubdomain(name ?? '', path.child('name'), found);
  if (required(key, path, 'key', found)) addAll(found, path.child('key'), key, configKeyProblems(key));
}

function checkFileKeyRef({ key, volumeName, path: file }: FileKeySelector, path: Path, found: FieldErrorList): void {
  if (required(key, path, 'key', found)) addAll(found, path.child('key'), key, environmentNameProblems(key));
  if (required(volumeName, path, 'volumeName', found)) checkLabel1123(volumeName, path.child('volumeName'), found);
  if (required(file, path, 'path', found)) checkNoBacksteps(file, path.child('path'), found);
}

/** Variables come from files of volumes that the pod has to itself; `path`: of its spec. */
export function checkVolumesOfVariables(spec: PodSpec, path: Path, found: FieldErrorList): void {
  for (const kind of ['initContainers', 'containers', 'ephemeralContainers'] as const) {
    spec[kind]?.forEach(({ env }: { readonly env?: readonly EnvVar[] }, i: number) => {
      env?.forEach(({ valueFrom }, j) => {
        if (!valueFrom?.fileKeyRef) return;
        const { volumeName } = valueFrom.fileKeyRef;
        const volume = spec.volumes?.findLast(({ name }) => name === volumeName);
        if (volume?.emptyDir) return;
        const at = path.child(kind).index(i).child('env').index(j).child('valueFrom', 'fileKeyRef', 'volumeName');
        const why = 'referenced volume must be of type emptyDir';
        found.push(volume ? fieldErrors.invalid(at, volumeName, why) : fieldErrors.notFound(at, volumeName));
      });
    });
  }
}

export function checkEnvFrom(sources: readonly EnvFromSource[], path: Path, found: FieldErrorList): void {
  for (const [i, { prefix, configMapRef, secretRef }] of sources.entries()) {
    const at = path.index(i);
    if (prefix) addAll(found, at.child('prefix'), prefix, environmentNameProblems(prefix));
    for (const [ref, field] of [
      [configMapRef, 'configMapRef'],
      [secretRef, 'secretRef'],
    ] as const) {
      if (!ref) continue;
      const { name = '' } = ref;
      if (required(name, at.child(field), 'name', found)) {
        // As if it were the beginning of one: it may end in a dash.
        addAll(found, at.child(field, 'name'), name, subdomainName(name, true));
      }
    }
    if (!configMapRef && !secretRef) {
      found.push(fieldErrors.invalid(path, '', 'must specify one of: `configMapRef` or `secretRef`'));
    } else if (configMapRef && secretRef) found.push(fieldErrors.invalid(path, '', ONE_FIELD));
  }
}

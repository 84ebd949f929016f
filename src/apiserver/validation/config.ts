import type { ConfigMap, Secret } from '../../api/core/v1.gen.ts';
import { addAll, checkImmutable, configKeyProblems, type FieldErrorList } from '../../api/validation/values.ts';
import { deepEqual } from '../../schema/equal.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { asGiven } from '../../schema/given-empty.ts';
import { jsonSyntaxError } from '../../schema/json-syntax.ts';

const DATA = Path.of('data');
const _SPEC = Path.of('spec');
/** What v1.36 calls a configuration map as a whole. */
const WHOLE = Path.root.key('');
const MAX_SIZE = 1024 * 1024;
const FIXED = 'field is immutable when `immutable` is set';

/** Bytes behind base64 text; null, which bytes may be where a map holds them, stands for none. */
const decodedLength = (text: string | null): number => (text === null ? 0 : Buffer.byteLength(text, 'base64'));

export function validateConfigMap({ data = {}, binaryData = {} }: ConfigMap): FieldErrorList {
  const found: FieldErrorList = [];
  let size = 0;
  for (const [key, value] of Object.entries(data)) {
    addAll(found, DATA.key(key), key, configKeyProblems(key));
    if (Object.hasOwn(binaryData, key)) {
      found.push(fieldErrors.invalid(DATA.key(key), key, 'duplicate of key present in binaryData'));
    }
    size += Buffer.byteLength(value);
  }
  for (const [key, value] of Object.entries(binaryData)) {
    addAll(found, Path.of('binaryData').key(key), key, configKeyProblems(key));
    size += decodedLength(value);
  }
  if (size > MAX_SIZE) found.push(fieldErrors.tooLong(WHOLE, MAX_SIZE));
  return found;
}

export function validateConfigMapUpdate(map: ConfigMap, old: ConfigMap): FieldErrorList {
  const found: FieldErrorList = [];
  if (old.immutable) {
    if (!map.immutable) found.push(fieldErrors.forbidden(Path.of('immutable'), FIXED));
    if (!deepEqual(map.data ?? {}, old.data ?? {})) found.push(fieldErrors.forbidden(DATA, FIXED));
    // Here, as with the data of secrets, an empty map is another than none.
    if (!deepEqual(asGiven(map, 'binaryData'), old.binaryData ?? null)) {
      found.push(fieldErrors.forbidden(Path.of('binaryData'), FIXED));
    }
  }
  return [...found, ...validateConfigMap(map)];
}

/** Keys that secrets of some types must have. */
const requiredKeys: ReadonlyMap<string, readonly string[]> = new Map([
  ['kubernetes.io/ssh-auth', ['ssh-privatekey']],
  ['kubernetes.io/tls', ['tls.crt', 'tls.key']],
]);

/** https://kubernetes.io/docs/concepts/configuration/secret/#secret-types */
export function validateSecret({ data = {}, type = '', metadata }: Secret): FieldErrorList {
  const found: FieldErrorList = [];
  let size = 0;
  for (const [key, value] of Object.entries(data)) {
    addAll(found, DATA.key(key), key, configKeyProblems(key));
    size += decodedLength(value);
  }
  if (size > MAX_SIZE) found.push(fieldErrors.tooLong(DATA, MAX_SIZE));
  for (const key of requiredKeys.get(type) ?? []) {
    // A key of SSH has to say something.
    const enough = type === 'kubernetes.io/ssh-auth' ? Boolean(data[key]) : Object.hasOwn(data, key);
    if (!enough) found.push(fieldErrors.required(DATA.key(key)));
  }
  switch (type) {
    case 'kubernetes.io/service-account-token': {
      const annotation = 'kubernetes.io/service-account.name';
      if (!metadata.annotations?.[annotation]) {
        found.push(fieldErrors.required(Path.of('metadata', 'annotations').key(annotation)));
      }
      break;
    }
    case 'kubernetes.io/dockercfg':
      checkJson(data, '.dockercfg', found);
      break;
    case 'kubernetes.io/dockerconfigjson':
      checkJson(data, '.dockerconfigjson', found);
      break;
    case 'kubernetes.io/basic-auth':
      if (!Object.hasOwn(data, 'username') && !Object.hasOwn(data, 'password')) {
        found.push(fieldErrors.required(DATA.key('username')), fieldErrors.required(DATA.key('password')));
      }
      break;
    default:
  }
  return found;
}

function checkJson(data: Readonly<Record<string, string | null>>, key: string, found: FieldErrorList): void {
  const encoded = data[key];
  if (encoded === undefined) {
    found.push(fieldErrors.required(DATA.key(key)));
    return;
  }
  const text = Buffer.from(encoded ?? '', 'base64').toString();
  const problem = jsonSyntaxError(text) ?? notObject(text);
  if (problem !== undefined) {
    found.push(fieldErrors.invalid(DATA.key(key), '<secret contents redacted>', problem));
  }
}

/** Null is as good as an object to Go. */
function notObject(text: string): string | undefined {
  const value: unknown = JSON.parse(text);
  if (typeof value === 'object' && !Array.isArray(value)) return undefined;
  const kind = Array.isArray(value) ? 'array' : typeof value === 'boolean' ? 'bool' : typeof value;
  return `json: cannot unmarshal ${kind} into Go value of type map[string]interface {}`;
}

export function validateSecretUpdate(secret: Secret, old: Secret): FieldErrorList {
  const found: FieldErrorList = [];
  checkImmutable(secret.type, old.type, Path.of('type'), found);
  if (old.immutable) {
    if (!secret.immutable) found.push(fieldErrors.forbidden(Path.of('immutable'), FIXED));
    if (!deepEqual(asGiven(secret, 'data'), old.data ?? null)) found.push(fieldErrors.forbidden(DATA, FIXED));
  }
  return [...found, ...validateSecret(secret)];
}

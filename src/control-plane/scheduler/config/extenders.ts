import { resolve } from 'node:path';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { isExtended } from '../../../kube/api/validation/resources.ts';
import { checkQualifiedName, type FieldErrorList } from '../../../kube/api/validation/values.ts';
import { followPemFiles } from '../../../kube/client/http/pem-files.ts';
import { ConfigError } from '../../../kube/component-base/config-file/read.ts';
import { fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { fileProblem, readBounded } from '../../../lib/fs/text-file.ts';
import type { Extender } from './configuration.ts';
import { readDuration } from './plugin-args.ts';

/** An extender with defaults applied and files read. */
export interface ExtenderConfiguration extends Omit<Extender, 'httpTimeout' | 'enableHTTPS' | 'tlsConfig'> {
  readonly urlPrefix: string;
  readonly timeoutMs: number;
  readonly tls: Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;
}

const verbs = ['filterVerb', 'prioritizeVerb', 'preemptVerb', 'bindVerb'] as const;
export type Verb = (typeof verbs)[number];

/** An extender without verbs only declares resources to ignore. */
export const hasVerbs = (extender: Pick<Extender, Verb>): boolean => verbs.some((verb) => extender[verb]);

/** Undefined unless the text is an HTTP or HTTPS URL. */
export function httpUrl(text: string, base?: URL): URL | undefined {
  const url = URL.parse(text, base?.href);
  return url && /^https?:$/.test(url.protocol) ? url : undefined;
}

const DEFAULT_TIMEOUT_MS = 5000;

/**
 * Adds kube-scheduler's validation errors to `found` and settings without effect to `ignored`, and throws ConfigError
 * for unusable certificates. Paths are relative to `directory`.
 */
export function readExtenders(
  extenders: readonly Extender[],
  directory: string,
  found: FieldErrorList,
  ignored: string[],
): readonly ExtenderConfiguration[] {
  const root = Path.of('extenders');
  const managed = new Set<string>();
  const all = extenders.map((extender, i) => {
    const { urlPrefix = '', httpTimeout = '0s', enableHTTPS: _, tlsConfig: __, ...rest } = extender;
    const { prioritizeVerb, weight = 0, managedResources = [] } = extender;
    const path = root.index(i);
    if (hasVerbs(extender) && !httpUrl(urlPrefix))
      ignored.push(`${path}.urlPrefix (not an http:// or https:// URL, so every call fails)`);
    if (weight !== 0 && !prioritizeVerb) ignored.push(`${path}.weight (there is no prioritizeVerb)`);
    if (prioritizeVerb && weight <= 0)
      found.push(fieldErrors.invalid(path.child('weight'), weight, 'must have a positive weight applied to it'));
    for (const [j, { name = '' }] of managedResources.entries()) {
      const at = path.child('managedResources').index(j).child('name');
      checkExtendedResource(name, at, found);
      if (managed.has(name)) found.push(fieldErrors.invalid(at, name, 'duplicate extender managed resource name'));
      managed.add(name);
    }
    const ms = readDuration(httpTimeout) || DEFAULT_TIMEOUT_MS;
    // Go's HTTP client reads a negative timeout as none.
    const timeoutMs = ms < 0 ? Number.POSITIVE_INFINITY : ms;
    return { ...rest, urlPrefix, timeoutMs, tls: readTls(extender, directory, path.child('tlsConfig'), ignored) };
  });
  const binders = extenders.filter(({ bindVerb }) => bindVerb).length;
  if (binders > 1)
    found.push(
      fieldErrors.invalid(root, `found ${binders} extenders implementing bind`, 'only one extender can implement bind'),
    );
  return all;
}

/** The extended resources that NodeResourcesFit leaves to extenders. */
export const ignoredResources = (extenders: readonly Extender[]): readonly string[] =>
  extenders
    .flatMap(({ managedResources = [] }) => managedResources)
    .flatMap(({ name = '', ignoredByScheduler }) => (ignoredByScheduler && isExtended(name) ? name : []));

function checkExtendedResource(name: string, path: Path, found: FieldErrorList): void {
  const before = found.length;
  checkQualifiedName(name, path, found);
  if (found.length === before && !isExtended(name))
    found.push(fieldErrors.invalid(path, name, 'is an invalid extended resource name'));
}

function readTls(
  { enableHTTPS, tlsConfig = {} }: Extender,
  directory: string,
  path: Path,
  ignored: string[],
): ExtenderConfiguration['tls'] {
  const pem = (part: 'ca' | 'cert' | 'key'): string | undefined => {
    const [data, file] = [tlsConfig[`${part}Data`], tlsConfig[`${part}File`]];
    if (data) return Buffer.from(data, 'base64').toString();
    if (!file) return undefined;
    try {
      return readBounded(resolve(directory, file));
    } catch (error) {
      throw new ConfigError(`${path}.${part}File: ${fileProblem(file, error)}`);
    }
  };
  const has = (part: 'cert' | 'key') => Boolean(tlsConfig[`${part}Data`] || tlsConfig[`${part}File`]);
  if (has('cert') !== has('key'))
    ignored.push(`${path}.${has('cert') ? 'cert' : 'key'}* (it needs both a cert and a key)`);
  const hasPair = has('cert') && has('key');
  const pems = followPemFiles(() => ({ ca: pem('ca'), ...(hasPair && { cert: pem('cert'), key: pem('key') }) }));
  const { ca, cert, key } = pems;
  const { insecure, serverName } = tlsConfig;
  if (ca !== undefined && insecure)
    throw new ConfigError(`${path}: specifying a root certificates file with the insecure flag is not allowed`);
  if (ca?.includes('-----BEGIN CERTIFICATE-----') === false)
    throw new ConfigError(`${path}: unable to load root certificates: unable to parse bytes as PEM block`);
  try {
    if (cert) createSecureContext({ cert, key });
  } catch (error) {
    throw new ConfigError(`${path}: the client certificate and its key cannot be used: ${messageOf(error)}`);
  }
  // As in kube-scheduler, enableHTTPS without a CA turns verification off.
  const rejectUnauthorized = !insecure && !(enableHTTPS && !ca);
  return Object.assign(pems, { rejectUnauthorized, ...(serverName && { servername: serverName }) });
}

import * as v from 'valibot';
import type { Secret } from '../../../../kube/api/core/v1.gen.ts';
import { fieldOf } from '../../../../kube/schema/json/fields.ts';
import { readCaBundle, secretText } from '../../model/key-pair.ts';
import type { References } from '../../model/source.ts';
import type { Warning } from '../annotations/annotation-reader.ts';
import type { TraefikObject, TraefikObjects } from '../classes/traefik-resources.ts';
import type { ClientCertificateFilter } from '../features/tls.ts';
import { object, Refusal, readSpec, refuse, skipped, text, texts } from './spec.ts';

const MAX_SECRETS = 10;
const MODES = new Map([
  ['RequireAndVerifyClientCert', 'required'],
  ['VerifyClientCertIfGiven', 'optional'],
] as const);

const authSchema = object({ secretNames: texts, clientAuthType: text });
/** preferServerCipherSuites is deprecated, and without effect in Traefik. */
const optionSchema = object({
  clientAuth: v.optional(authSchema),
  minVersion: text,
  preferServerCipherSuites: skipped,
});

export function caOf(path: string, secret: Secret | undefined): string {
  if (!secret) return refuse(path, 'names a Secret that does not exist');
  const { value, error } = readCaBundle(secretText(secret, 'tls.ca') || secretText(secret, 'ca.crt'));
  return value ?? refuse(path, `names a Secret without a valid tls.ca or ca.crt: ${error}`);
}

/** A tenant's "default" must not apply to other namespaces, as it would in Traefik. Throws Refusal. */
export function findTlsOption(
  reference: string | undefined,
  namespace: string,
  objects: TraefikObjects,
  warnings: Warning[],
  find: (reference: string) => TraefikObject | string,
): TraefikObject | undefined {
  if (reference && reference !== 'default') {
    const found = find(reference);
    if (typeof found === 'string') throw new Refusal(found);
    return found;
  }
  const all = objects.defaultTlsOptions;
  const [found] = [namespace, 'kube-system'].flatMap((one) => all.filter(({ metadata }) => metadata.namespace === one));
  const other = found ? undefined : all.find(({ spec }) => fieldOf(spec, 'clientAuth'));
  const message = `TLSOption ${other?.metadata.namespace}/default asks for client certificates, but applies to other namespaces only from kube-system. Move it there.`;
  if (other) warnings.unshift({ reason: 'UnsupportedTLSOption', message });
  return found;
}

/** The client certificates that a TLSOption asks for. Throws Refusal. */
export function readTlsOption(
  { metadata: { namespace = '', name }, spec: value }: TraefikObject,
  references: References,
  warnings: Warning[],
): ClientCertificateFilter | undefined {
  const title = `TLSOption ${namespace}/${name}`;
  try {
    const unknown: string[] = [];
    const { clientAuth: auth, minVersion: minimum = 'VersionTLS12' } = readSpec(
      optionSchema,
      value ?? {},
      'spec',
      unknown,
    );
    const restriction = unknown.find((field) => field.startsWith('spec.clientAuth.'));
    if (auth && restriction) throw new Refusal(`${restriction} is not supported`);
    const filter = auth && clientCertificate(auth, (secret) => references.secret(namespace, secret));
    for (const field of [...(minimum === 'VersionTLS12' ? [] : ['spec.minVersion']), ...unknown.slice(0, 10)])
      warnings.push({
        reason: 'UnsupportedTLSOption',
        message: `${title}: ${field} is not supported, and is ignored.`,
      });
    return filter;
  } catch (error) {
    throw error instanceof Refusal ? new Refusal(`${title}: ${error.message}`) : error;
  }
}

function clientCertificate(
  auth: v.InferOutput<typeof authSchema>,
  secretOf: (name: string) => Secret | undefined,
): ClientCertificateFilter | undefined {
  const names = auth.secretNames;
  const type = auth.clientAuthType ?? (names.length > 0 ? 'RequireAndVerifyClientCert' : 'NoClientCert');
  // Without passTLSClientCert, nothing sees a certificate that is only requested.
  if (type === 'NoClientCert' || type === 'RequestClientCert') return undefined;
  const [, mode] =
    [...MODES].find(([known]) => known === type) ?? refuse('clientAuth.clientAuthType', `${type} is not supported`);
  if (names.length === 0 || names.length > MAX_SECRETS)
    refuse('clientAuth.secretNames', `must have 1 to ${MAX_SECRETS} Secrets`);
  return {
    type: 'ClientCertificate',
    mode,
    caPem: names.map((name) => caOf('clientAuth.secretNames', secretOf(name))).join(''),
  };
}

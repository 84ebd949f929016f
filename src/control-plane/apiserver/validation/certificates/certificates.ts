/** https://kubernetes.io/docs/reference/access-authn-authz/certificate-signing-requests/ */

import { type KeyObject, X509Certificate } from 'node:crypto';
import type { CertificateSigningRequest } from '../../../../kube/api/certificates/v1.gen.ts';
import type { VersionAndGates } from '../../../../kube/api/feature-gates.ts';
import { dns1123LabelProblems, dns1123SubdomainProblems } from '../../../../kube/api/machinery/names.ts';
import {
  atLeast,
  forbiddenIf,
  invalidIf,
  maxBytes,
  oneOf,
  required,
  satisfies,
  unique,
} from '../../../../kube/api/validation/constraints.ts';
import { matches } from '../../../../kube/api/validation/formats.ts';
import {
  at,
  custom,
  define,
  derived,
  each,
  firstError,
  orEmpty,
  type Rule,
  type Rules,
  rules,
  type Update,
  validate,
  when,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import type { FieldError } from '../../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import { mlDsaAlgorithm } from '../../../../lib/x509/ml-dsa.ts';
import { parseCertificateRequest } from '../../../../lib/x509/x509.ts';

type Request = CertificateSigningRequest;

const usages = [
  'any',
  'cert sign',
  'client auth',
  'code signing',
  'content commitment',
  'crl sign',
  'data encipherment',
  'decipher only',
  'digital signature',
  'email protection',
  'encipher only',
  'ipsec end system',
  'ipsec tunnel',
  'ipsec user',
  'key agreement',
  'key encipherment',
  'microsoft sgc',
  'netscape sgc',
  'ocsp signing',
  's/mime',
  'server auth',
  'signing',
  'timestamping',
];

/** The request's key, or why it is invalid. Parsing also verifies its signature. */
function keyOf(base64: string, { minor, gates }: VersionAndGates): KeyObject | string {
  try {
    const { publicKey } = parseCertificateRequest(Buffer.from(base64, 'base64').toString('latin1'));
    if (!mlDsaAlgorithm(publicKey) || gates.has('CertificateSigningRequestMLDSA')) return publicKey;
    return minor < 38
      ? 'x509: cannot verify signature: algorithm unimplemented'
      : 'ML-DSA keys cannot be used for requests';
  } catch (error) {
    return messageOf(error);
  }
}

const encrypting = ['data encipherment', 'decipher only', 'encipher only', 'key agreement', 'key encipherment'];
const signing = ['cert sign', 'content commitment', 'crl sign', 'digital signature'];

/** An ML-DSA key can only sign. */
const mlDsaUsages = define<readonly string[]>(() => [
  each(
    invalidIf(
      (usage) => encrypting.includes(usage),
      `When using ML-DSA keys, the usages [${encrypting.join(' ')}] are not allowed`,
    ),
  ),
  invalidIf(
    (all) => !all.some((usage) => signing.includes(usage)),
    `When using ML-DSA keys, at least one of [${signing.join(' ')}] usages are required`,
  ),
]);

/** Reports the first label that has problems. */
const everyLabel = (problems: (label: string) => readonly string[]): Rule<string> =>
  satisfies((value) => {
    const bad = value.split('.').find((label) => problems(label).length > 0);
    return bad === undefined ? undefined : problems(bad).map((problem) => `validating label ${quote(bad)}: ${problem}`);
  });

const notLegacy = define<string>(() =>
  invalidIf(
    (name) => name === 'kubernetes.io/legacy-unknown',
    'the legacy signerName is not allowed via this API version',
  ),
);

export const signerName = define<string>(() =>
  firstError(
    matches(/^[^/]*\/[^/]*$/, "must be a fully qualified domain and path of the form 'example.com/signer-name'"),
    [
      derived(
        (name) => name.split('/')[0],
        [
          maxBytes(253),
          everyLabel(dns1123LabelProblems),
          matches(/\./, 'should be a domain with at least two segments separated by dots'),
        ],
      ),
      derived((name) => name.split('/')[1], everyLabel(dns1123SubdomainProblems)),
      maxBytes(571),
    ],
  ),
);

/** The context is the result of `keyOf`. */
const newRequest = define<Request, KeyObject | string, undefined>(() => ({
  spec: {
    request: orEmpty(
      satisfies(
        (_request, _, key) => (typeof key === 'string' ? key : undefined),
        (_, { request }) => request ?? null,
      ),
    ),
    usages: required([
      each(oneOf(...usages)),
      each(unique()),
      when((_usages, _, key) => typeof key !== 'string' && mlDsaAlgorithm(key), mlDsaUsages),
    ]),
    signerName: required(firstError(notLegacy, signerName)),
    expirationSeconds: atLeast(600, 'may not specify a duration less than 600 seconds (10 minutes)'),
  },
}));

export const validateCertificateRequest = (request: Request, version: VersionAndGates): FieldError[] =>
  validate(newRequest, request, keyOf(request.spec?.request ?? '', version));

const block = /-----BEGIN ([^-]+)-----([^-]*(?:-(?!----)[^-]*)*)-----END \1-----/g;

/** `certificate` is base64 of PEM. */
function certificateProblem(certificate: string): string | undefined {
  if (certificate === '') return undefined;
  const pem = Buffer.from(certificate, 'base64').toString('latin1');
  let blocks = 0;
  for (const [whole, type = '', body = ''] of pem.matchAll(block)) {
    if (type !== 'CERTIFICATE') return `only CERTIFICATE PEM blocks are allowed, found ${quote(type)}`;
    if (body.includes(':')) return 'no PEM block headers are permitted';
    try {
      new X509Certificate(whole);
    } catch {
      return 'x509: malformed certificate';
    }
    blocks++;
  }
  return blocks === 0 ? 'must contain at least one CERTIFICATE PEM block' : undefined;
}

/** The subresource being written. Only `approval` may approve or deny, and only `status` may set the certificate. */
export type Part = 'status' | 'approval' | '';

interface RequestUpdate extends Update<Request> {
  readonly part: Part;
}

const decisions = ['Approved', 'Denied'];
const permanent = [...decisions, 'Failed'];

const ofType = ({ status }: Request, wanted: string) =>
  (status?.conditions ?? []).filter(({ type }) => type === wanted);

/** Forbids `verb` on conditions of these types. `did` gets the new and the old conditions of a type. */
const mayNot = (
  verb: string,
  types: readonly string[],
  did: (now: readonly object[], before: readonly object[]) => boolean,
) =>
  types.map(
    (type): Rule<Request, RequestUpdate> =>
      at(
        'status.conditions',
        forbiddenIf(
          (request, _, { old }) => did(ofType(request, type), ofType(old, type)),
          `updates may not ${verb} a condition of type ${quote(type)}`,
        ),
      ),
  );

/** The context is the decisions that came earlier in the list. */
const singleDecision = custom<string, Set<string>>((type, _, earlier, cursor) => {
  if (decisions.includes(type) && earlier.add(type).size > 1)
    cursor.invalid(type, 'Approved and Denied conditions are mutually exclusive');
});

const newCertificate = (part: Rules<string, RequestUpdate>) =>
  rules<Request, RequestUpdate>({
    status: {
      certificate: orEmpty(when((certificate, _, { old }) => certificate !== (old.status?.certificate ?? ''), part)),
    },
  });

const requestUpdate = define<Request, RequestUpdate>(() => [
  {
    status: {
      conditions: [
        each(
          {
            type: required(),
            status: required(
              whenParent(({ type }) => permanent.includes(type), oneOf('True'), oneOf('False', 'True', 'Unknown')),
            ),
          },
          { type: unique() },
        ),
        whenParent(
          (_, { old }) => decisions.some((type) => ofType(old, type).length === 0),
          withContext(() => new Set<string>(), each({ type: at('../..', singleDecision) })),
        ),
      ],
    },
  },
  newCertificate(satisfies(certificateProblem, () => '<certificate data>')),
  mayNot('remove', permanent, (now, before) => now.length < before.length),
  whenParent(
    (_, { part }) => part !== 'approval',
    decisions.map((type) => [
      mayNot('add', [type], (now, before) => now.length > before.length),
      mayNot('modify', [type], (now, before) => now.length === before.length && !deepEqual(now, before)),
    ]),
  ),
  newCertificate(
    firstError(
      forbiddenIf((_certificate, _, { part }) => part !== 'status', 'updates may not set certificate content'),
      forbiddenIf(
        (_certificate, _, { old }) => old.status?.certificate,
        'updates may not modify existing certificate content',
      ),
    ),
  ),
]);

export const validateCertificateRequestUpdate = (object: Request, old: Request, part: Part): FieldError[] =>
  validate(requestUpdate, object, { object, old, part });

import { X509Certificate } from 'node:crypto';
import type { CertificateSigningRequest } from '../../api/certificates/v1.gen.ts';
import { dns1123LabelProblems, dns1123SubdomainProblems } from '../../api/names.ts';
import { checkEnum, type FieldErrorList } from '../../api/validation/values.ts';
import { deepEqual } from '../../schema/equal.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { quote } from '../../schema/quote.ts';
import { messageOf } from '../../utils/message-of.ts';
import { parseCertificateRequest } from '../../utils/x509.ts';

const SPEC = Path.of('spec');
const STATUS = Path.of('status');
const CONDITIONS = STATUS.child('conditions');
const CERTIFICATE = STATUS.child('certificate');

type Request = CertificateSigningRequest;
type Condition = NonNullable<Request['status']['conditions']>[number];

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
const MIN_EXPIRATION = 600;
const MAX_SIGNER = 571;
const MAX_DOMAIN = 253;
const LEGACY_SIGNER = 'kubernetes.io/legacy-unknown';

/** What is wrong with a request for a certificate (base64 of PEM); it is to be signed by the key it is about. */
function requestProblem(base64: string): string | undefined {
  try {
    parseCertificateRequest(Buffer.from(base64, 'base64').toString('latin1'));
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** https://kubernetes.io/docs/reference/access-authn-authz/certificate-signing-requests/ */
export function validateCertificateRequest({ spec }: Request): FieldErrorList {
  const found: FieldErrorList = [];
  const problem = requestProblem(spec.request ?? '');
  if (problem) found.push(fieldErrors.invalid(SPEC.child('request'), spec.request ?? null, problem));
  const at = SPEC.child('usages');
  const asked = spec.usages ?? [];
  if (asked.length === 0) found.push(fieldErrors.required(at));
  for (const [i, usage] of asked.entries()) {
    if (!usages.includes(usage)) found.push(fieldErrors.notSupported(at.index(i), usage, usages));
  }
  for (const [i, usage] of asked.entries()) {
    if (asked.indexOf(usage) < i) found.push(fieldErrors.duplicate(at.index(i), usage));
  }
  if (spec.signerName === LEGACY_SIGNER) {
    const why = 'the legacy signerName is not allowed via this API version';
    found.push(fieldErrors.invalid(SPEC.child('signerName'), spec.signerName, why));
  } else checkSigner(spec.signerName, SPEC.child('signerName'), found);
  const seconds = spec.expirationSeconds;
  if (seconds !== undefined && seconds < MIN_EXPIRATION) {
    const why = 'may not specify a duration less than 600 seconds (10 minutes)';
    found.push(fieldErrors.invalid(SPEC.child('expirationSeconds'), seconds, why));
  }
  return found;
}

/** Only the first bad step between two dots is told. */
function checkSteps(
  value: string,
  problems: (step: string) => readonly string[],
  path: Path,
  found: FieldErrorList,
): void {
  const bad = value.split('.').find((step) => problems(step).length > 0);
  if (bad === undefined) return;
  for (const problem of problems(bad)) {
    found.push(fieldErrors.invalid(path, value, `validating label ${quote(bad)}: ${problem}`));
  }
}

function checkSigner(name: string, path: Path, found: FieldErrorList): void {
  if (!name) {
    found.push(fieldErrors.required(path));
    return;
  }
  const [domain = '', signer, ...more] = name.split('/');
  if (signer === undefined || more.length > 0) {
    const why = "must be a fully qualified domain and path of the form 'example.com/signer-name'";
    found.push(fieldErrors.invalid(path, name, why));
    return;
  }
  if (Buffer.byteLength(domain) > MAX_DOMAIN) found.push(fieldErrors.tooLong(path, MAX_DOMAIN));
  checkSteps(domain, dns1123LabelProblems, path, found);
  if (!domain.includes('.')) {
    found.push(fieldErrors.invalid(path, domain, 'should be a domain with at least two segments separated by dots'));
  }
  checkSteps(signer, dns1123SubdomainProblems, path, found);
  if (Buffer.byteLength(name) > MAX_SIGNER) found.push(fieldErrors.tooLong(path, MAX_SIGNER));
}

/** Which part of the status an update is for: nobody but approvers decides, nobody but signers issues. */
export type Part = 'status' | 'approval' | '';

const ofType = ({ status }: Request, wanted: string): readonly Condition[] =>
  (status?.conditions ?? []).filter(({ type }) => type === wanted);

export function validateCertificateRequestUpdate(request: Request, old: Request, part: Part): FieldErrorList {
  // What it asks for stays as it was.
  const found: FieldErrorList = [];
  checkConditions(request, old, found);
  const { certificate = '' } = request.status ?? {};
  const before = old.status?.certificate ?? '';
  if (certificate !== before) {
    const problem = certificateProblem(certificate);
    if (problem) found.push(fieldErrors.invalid(CERTIFICATE, '<certificate data>', problem));
  }
  for (const type of ['Approved', 'Denied', 'Failed']) {
    if (ofType(request, type).length >= ofType(old, type).length) continue;
    found.push(fieldErrors.forbidden(CONDITIONS, `updates may not remove a condition of type ${quote(type)}`));
  }
  if (part !== 'approval') checkDecisions(request, old, found);
  if (certificate !== before && part !== 'status') {
    found.push(fieldErrors.forbidden(CERTIFICATE, 'updates may not set certificate content'));
  } else if (certificate !== before && before !== '') {
    found.push(fieldErrors.forbidden(CERTIFICATE, 'updates may not modify existing certificate content'));
  }
  return found;
}

/** A decision is not for those who write the status. */
function checkDecisions(request: Request, old: Request, found: FieldErrorList): void {
  for (const type of ['Approved', 'Denied']) {
    const now = ofType(request, type);
    const before = ofType(old, type);
    if (now.length > before.length) {
      found.push(fieldErrors.forbidden(CONDITIONS, `updates may not add a condition of type ${quote(type)}`));
    } else if (now.length === before.length && !deepEqual(now, before)) {
      found.push(fieldErrors.forbidden(CONDITIONS, `updates may not modify a condition of type ${quote(type)}`));
    }
  }
}

function checkConditions(request: Request, old: Request, found: FieldErrorList): void {
  const both = ofType(old, 'Approved').length > 0 && ofType(old, 'Denied').length > 0;
  const seen = new Set<string>();
  for (const [i, { type = '', status }] of (request.status?.conditions ?? []).entries()) {
    const at = CONDITIONS.index(i);
    if (type === '') found.push(fieldErrors.required(at.child('type')));
    const only = type === 'Approved' || type === 'Denied' || type === 'Failed';
    checkEnum(status, only ? ['True'] : ['False', 'True', 'Unknown'], at.child('status'), found);
    const other = type === 'Approved' ? 'Denied' : type === 'Denied' ? 'Approved' : undefined;
    if (!both && other !== undefined && seen.has(other)) {
      const why = 'Approved and Denied conditions are mutually exclusive';
      found.push(fieldErrors.invalid(CONDITIONS, type, why));
    }
    if (seen.has(type)) found.push(fieldErrors.duplicate(at.child('type'), type));
    seen.add(type);
  }
}

const block = /-----BEGIN ([^-]+)-----([\s\S]*?)-----END \1-----/g;

/** What is wrong with certificates in PEM, themselves in base64. */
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

/** https://kubernetes.io/docs/reference/access-authn-authz/certificate-signing-requests/#pod-certificate-requests */
import type { KeyObject, X509Certificate } from 'node:crypto';
import type { PodCertificateRequest, PodCertificateRequestStatus } from '../../../../kube/api/certificates/v1.gen.ts';
import { outcomeOf, outcomes } from '../../../../kube/api/helpers/pod-certificates.ts';
import { MAX_ANNOTATION_BYTES } from '../../../../kube/api/machinery/annotations.ts';
import {
  IMMUTABLE,
  invalid,
  invalidIf,
  invalidWithoutValue,
  maxBytes,
  oneOf,
  present,
  required,
  satisfies,
  unique,
} from '../../../../kube/api/validation/constraints.ts';
import { dnsSubdomain, matches, qualifiedName } from '../../../../kube/api/validation/formats.ts';
import {
  at,
  cases,
  custom,
  define,
  derived,
  each,
  eachEntry,
  firstError,
  orEmpty,
  type Rule,
  type Update,
  updateValidator,
  validate,
  validator,
  when,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { type FieldError, fieldErrors } from '../../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { timeToMs } from '../../../../kube/schema/scalars/time.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
import { mlDsaAlgorithm } from '../../../../lib/x509/ml-dsa.ts';
import { certificateIn, pemBlocks } from '../../../../lib/x509/pem-blocks.ts';
import { decodeCertificateRequest, SignatureError } from '../../../../lib/x509/x509.ts';
import { conditions } from '../shared/conditions.ts';
import { signerName } from './certificates.ts';

const MAX_STUB_BYTES = 10 * 1024;
const MAX_CHAIN_BYTES = 100 * 1024;
const MINUTE_MS = 60_000;
export const MIN_LIFETIME_SECONDS = 3600;

/** Kubernetes' own signers issue certificates for at most a day. */
export const maxLifetimeSeconds = (signer: string): number =>
  (/^([^/]*\.)?kubernetes\.io(\/|$)/.test(signer) ? 1 : 91) * 24 * 3600;

const prefixedKey = define<string>(() =>
  firstError(qualifiedName, matches(/\//, 'must be a domain-prefixed key (such as "acme.io/foo")')),
);

export const userAnnotations = define<Readonly<Record<string, string>>>(() => [
  eachEntry(
    at(
      '..',
      derived((key) => key.toLowerCase(), prefixedKey),
    ),
  ),
  derived((all) => Object.entries(all).flat().join(''), maxBytes(MAX_ANNOTATION_BYTES)),
]);

function keyProblem(key: KeyObject, acceptsMlDsa: boolean): string | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key;
  if (type === 'ec') {
    const isNist = ['prime256v1', 'secp384r1', 'secp521r1'].includes(details?.namedCurve ?? '');
    return isNist ? undefined : 'elliptic public keys must use curve P256, P384, or P521';
  }
  if (type === 'rsa')
    return [3072, 4096].includes(details?.modulusLength ?? 0)
      ? undefined
      : 'RSA keys must have modulus size 3072 or 4096';
  if (type === 'ed25519' || (acceptsMlDsa && mlDsaAlgorithm(key))) return undefined;
  return `unknown public key type; supported types are Ed25519, ECDSA, ${acceptsMlDsa ? 'RSA, and ML-DSA' : 'and RSA'}`;
}

function stubProblem(stub: Buffer, acceptsMlDsa: boolean): string | undefined {
  try {
    return keyProblem(decodeCertificateRequest(stub, { acceptsMlDsa }).publicKey, acceptsMlDsa);
  } catch (error) {
    return error instanceof SignatureError ? 'invalid signature' : 'must be a valid PKCS#10 CSR';
  }
}

const stubRequest = (acceptsMlDsa: boolean) =>
  custom<string>((base64, parent, context, cursor) => {
    const stub = Buffer.from(base64, 'base64');
    if (stub.length > MAX_STUB_BYTES) return void cursor.errors.push(fieldErrors.tooLong(cursor.path, MAX_STUB_BYTES));
    const problem = stubProblem(stub, acceptsMlDsa);
    if (problem) invalidWithoutValue(problem).onValue(base64, parent, context, cursor);
  });

const uid = define<string>(() => orEmpty(matches(/./s, 'must not be empty'), maxBytes(128)));

const requestValidator = (acceptsMlDsa: boolean) =>
  validator<PodCertificateRequest>(() => ({
    spec: {
      signerName: required(signerName),
      unverifiedUserAnnotations: userAnnotations,
      podName: orEmpty(dnsSubdomain),
      podUID: uid,
      serviceAccountName: orEmpty(dnsSubdomain),
      serviceAccountUID: uid,
      nodeName: orEmpty(dnsSubdomain),
      nodeUID: uid,
      maxExpirationSeconds: invalidIf(
        (seconds, spec) => seconds < MIN_LIFETIME_SECONDS || seconds > maxLifetimeSeconds(spec.signerName),
        (_, spec) => `must be in the range [${MIN_LIFETIME_SECONDS}, ${maxLifetimeSeconds(spec.signerName)}]`,
      ),
      stubPKCS10Request: required(stubRequest(acceptsMlDsa)),
    },
  }));

const [withoutMlDsa, withMlDsa] = [requestValidator(false), requestValidator(true)];

export const validatePodCertificateRequest = (request: PodCertificateRequest, { minor }: { readonly minor: Minor }) =>
  (minor >= 38 ? withMlDsa : withoutMlDsa)(request);

export const validatePodCertificateRequestUpdate = updateValidator<PodCertificateRequest>(() => ({
  spec: when((spec, _, { old }) => !deepEqual(spec, old.spec), invalid(IMMUTABLE)),
}));

interface Answer extends Update<PodCertificateRequest> {
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** Status fields are checked against the leaf certificate, if the chain has one. */
interface Issuance extends Answer {
  readonly leaf: X509Certificate | undefined;
}

function chainProblem(chain: string, { old, leaf }: Issuance): string | undefined {
  const blocks = pemBlocks(chain);
  if (blocks.length === 0) return 'issued certificate chain must contain at least one certificate';
  if (blocks.some(({ type }) => type !== 'CERTIFICATE'))
    return 'issued certificate chain must consist entirely of CERTIFICATE PEM blocks';
  if (!leaf) return 'leaf certificate does not parse as valid X.509';
  if (!blocks.slice(1).every(certificateIn)) return 'intermediate certificate does not parse as valid X.509';
  const { stubPKCS10Request, maxExpirationSeconds } = old.spec;
  if (
    !hasKey(leaf, decodeCertificateRequest(Buffer.from(stubPKCS10Request, 'base64'), { acceptsMlDsa: true }).publicKey)
  )
    return 'leaf certificate was not issued to the requested public key';
  const seconds = (leaf.validToDate.getTime() - leaf.validFromDate.getTime()) / 1000;
  if (seconds < MIN_LIFETIME_SECONDS) return 'leaf certificate lifetime must be >= 1 hour';
  if (seconds > maxExpirationSeconds)
    return `leaf certificate lifetime must be <= spec.maxExpirationSeconds (${maxExpirationSeconds})`;
  return (leaf.subjectAltName ?? '').split(', ').map(altNameProblem).find(Boolean);
}

/** Reading a key of an unknown algorithm throws. */
function hasKey(certificate: X509Certificate, key: KeyObject): boolean {
  try {
    return certificate.publicKey.equals(key);
  } catch {
    return false;
  }
}

function altNameProblem(name: string): string | undefined {
  if (name === 'DNS:') return 'leaf certificate should not contain empty DNSName';
  if (/^DNS:.*\.\./.test(name)) return "leaf certificate's DNSName should not contain '..'";
  if (/^DNS:(\.|.*\.$)/.test(name)) return "leaf certificate's DNSName should not start or end with '.'";
  if (/^email:(?![^@]+@[^@]+$)/.test(name)) return 'leaf certificate should not contain invalid EmailAddress';
  return undefined;
}

const isEncoded = (field: string, of: (leaf: X509Certificate) => Date): Rule<string, Issuance> =>
  invalidIf(
    (time, _, { leaf }) => leaf && timeToMs(time) !== of(leaf).getTime(),
    `must be set to the ${field} time encoded in the leaf certificate`,
  );

const CONSISTENT = 'must be present and consistent with the issued certificate';

const issued = define<PodCertificateRequestStatus, Issuance>(() =>
  firstError(
    {
      certificateChain: orEmpty(
        firstError(
          maxBytes(MAX_CHAIN_BYTES),
          // The chain is not echoed, in case a signer put a private key into it.
          satisfies(
            (chain, _, issuance) => chainProblem(chain, issuance),
            () => '<value omitted>',
          ),
        ),
      ),
    },
    {
      notBefore: present(CONSISTENT),
      notAfter: present(CONSISTENT),
      beginRefreshAt: present('must be present and in the range [notbefore+10min, notafter-10min]'),
    },
    {
      notBefore: firstError(
        isEncoded('NotBefore', (leaf) => leaf.validFromDate),
        invalidIf(
          (time, _, { now }) => Math.abs(timeToMs(time) - now) >= 5 * MINUTE_MS,
          "must be set to within 5 minutes of kube-apiserver's current time",
        ),
      ),
      notAfter: isEncoded('NotAfter', (leaf) => leaf.validToDate),
    },
    {
      beginRefreshAt: [
        invalidIf(
          (time, { notBefore = time }) => timeToMs(time) - timeToMs(notBefore) < 10 * MINUTE_MS,
          'must be at least 10 minutes after status.notBefore',
        ),
        invalidIf(
          (time, { notAfter = time }) => timeToMs(notAfter) - timeToMs(time) < 10 * MINUTE_MS,
          'must be at least 10 minutes before status.notAfter',
        ),
      ],
    },
  ),
);

function withLeaf({ certificateChain = '' }: PodCertificateRequestStatus, _: unknown, answer: Answer): Issuance {
  const [first] = pemBlocks(certificateChain.slice(0, MAX_CHAIN_BYTES));
  return { ...answer, leaf: first && certificateIn(first) };
}

const unchanged = (detail: string): Rule<PodCertificateRequestStatus, Answer> =>
  when((status, _, { old }) => !deepEqual(status, old.status), invalidWithoutValue(detail));

const answer = define<PodCertificateRequest, Answer>(() => ({
  status: firstError(
    {
      conditions: [
        each({
          type: [
            oneOf(...outcomes),
            unique(() => '', invalid('There may be at most one condition with type "Issued", "Denied", or "Failed"')),
          ],
          status: oneOf('True'),
        }),
        conditions,
      ],
    },
    cases(
      (_status, _, { object, old }) => (outcomeOf(old) ? 'answered' : outcomeOf(object)?.type),
      {
        answered: unchanged('immutable after PodCertificateRequest is issued, denied, or failed'),
        '': unchanged('status is immutable unless transitioning to "Issued", "Denied", or "Failed"'),
        Issued: withContext(withLeaf, issued),
      },
      when(
        (status) => !deepEqual(status, { conditions: status.conditions }),
        invalidWithoutValue(
          'non-condition status fields must be empty when denying or failing the PodCertificateRequest',
        ),
      ),
    ),
  ),
}));

export const validatePodCertificateAnswer = (
  object: PodCertificateRequest,
  old: PodCertificateRequest,
  now: number,
): FieldError[] => validate(answer, object, { object, old, now });

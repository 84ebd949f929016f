/** The projected sources clusterTrustBundle and podCertificate, except for their paths. */
import type { ClusterTrustBundleProjection, PodCertificateProjection } from '../../../../kube/api/core/v1.gen.ts';
import {
  invalid,
  invalidIf,
  missing,
  missingIf,
  oneOf,
  required,
  satisfies,
} from '../../../../kube/api/validation/constraints.ts';
import { labelSelector } from '../../../../kube/api/validation/label-selector.ts';
import { cases, define, orEmpty, when } from '../../../../kube/api/validation/rules.ts';
import { signerName } from '../certificates/certificates.ts';
import { bundleNameProblems } from '../certificates/cluster-trust-bundle.ts';
import { MIN_LIFETIME_SECONDS, maxLifetimeSeconds, userAnnotations } from '../certificates/pod-certificate-request.ts';

/** A bundle's name has its signer before the last colon. */
const signerIn = (name: string): string => name.split(':').slice(0, -1).join('/');

const given = (value: string | undefined, name: string): string => (value === undefined ? '' : name);

export const trustBundleProjection = define<ClusterTrustBundleProjection>(() =>
  cases(
    (source) => given(source.name, 'name') + given(source.signerName, 'signer'),
    {
      '': missing('either name or signerName must be specified'),
      name: {
        name: required(
          satisfies((name) =>
            bundleNameProblems(name, signerIn(name)).map((problem) => `not a valid clustertrustbundlename: ${problem}`),
          ),
          'must be a valid object name',
        ),
        labelSelector: invalid('labelSelector must be unset if name is specified'),
      },
      signer: { signerName: required(signerName, 'must be a valid signer name'), labelSelector },
    },
    invalid('only one of name and signerName may be used'),
  ),
);

const keyType = oneOf('RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519');
const isMlDsa = (type: string): boolean => /^MLDSA(44|65|87)$/.test(type);

/** 1.38 drops this error, so it must not also make the volume's mounts invalid. */
export const mlDsaKeyType = define<PodCertificateProjection>(() => ({ keyType: when(isMlDsa, keyType) }));

export const podCertificateProjection = define<PodCertificateProjection>(() => [
  {
    signerName: required(signerName),
    userAnnotations,
    keyType: orEmpty(when((type) => !isMlDsa(type), keyType)),
    maxExpirationSeconds: [
      invalidIf(
        (seconds) => seconds < MIN_LIFETIME_SECONDS,
        `if provided, maxExpirationSeconds must be >= ${MIN_LIFETIME_SECONDS}`,
      ),
      invalidIf(
        (seconds, source) => seconds > maxLifetimeSeconds(source.signerName),
        (_, source) => `if provided, maxExpirationSeconds must be <= ${maxLifetimeSeconds(source.signerName)}`,
      ),
    ],
  },
  missingIf(
    ({ credentialBundlePath, keyPath, certificateChainPath }) =>
      !(credentialBundlePath || keyPath || certificateChainPath),
    'specify at least one of credentialBundlePath, keyPath, and certificateChainPath',
  ),
]);

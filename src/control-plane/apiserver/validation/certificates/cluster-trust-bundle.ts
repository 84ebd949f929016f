/** https://kubernetes.io/docs/reference/access-authn-authz/certificate-signing-requests/#cluster-trust-bundles */

import type { ClusterTrustBundle } from '../../../../kube/api/certificates/v1.gen.ts';
import { bundleNamePrefix } from '../../../../kube/api/helpers/pod-certificates.ts';
import { dns1123SubdomainProblems } from '../../../../kube/api/machinery/names.ts';
import { IMMUTABLE, invalidIf, maxBytes, satisfies } from '../../../../kube/api/validation/constraints.ts';
import { custom, firstError, optional, orEmpty, pacedValidator, when } from '../../../../kube/api/validation/rules.ts';
import { type FieldError, fieldErrors, isFull, type Path } from '../../../../kube/schema/errors/field-error.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import { getOrCreate } from '../../../../lib/collections/get-or-create.ts';
import { certificateIn, type PemBlock, pemBlocks } from '../../../../lib/x509/pem-blocks.ts';
import { masked } from '../../metadata/names.ts';
import { signerName } from './certificates.ts';

const MAX_BUNDLE_BYTES = 1 << 20;

export function bundleNameProblems(name: string, signer: string | undefined): readonly string[] {
  if (!signer) {
    return name.includes(':')
      ? ['ClusterTrustBundle without signer name must not have ":" in its name']
      : dns1123SubdomainProblems(name);
  }
  const prefix = bundleNamePrefix(signer);
  return name.startsWith(prefix)
    ? dns1123SubdomainProblems(name.slice(prefix.length))
    : [`ClusterTrustBundle for signerName ${signer} must be named with prefix ${prefix}`];
}

function anchorProblem(block: PemBlock): string | undefined {
  if (block.type !== 'CERTIFICATE') return `has bad block type: ${block.type}`;
  if (block.hasHeaders) return 'has PEM block headers';
  const certificate = certificateIn(block);
  if (!certificate) return 'does not parse as X.509';
  return certificate.ca ? undefined : 'does not have the CA bit set';
}

/** Yields, because a bundle may have thousands of certificates. */
function* anchorErrors(text: string, path: Path): Steps<FieldError[]> {
  const error = (detail: string) => fieldErrors.invalid(path, '<value omitted>', detail);
  const found: FieldError[] = [];
  const positions = new Map<string, number[]>();
  for (const [i, block] of pemBlocks(text).entries()) {
    if (isFull(found)) break;
    const problem = anchorProblem(block);
    if (problem) found.push(error(`entry ${i} ${problem}`));
    else getOrCreate(positions, block.bytes.toString('latin1'), (): number[] => []).push(i);
    yield;
  }
  if (found.length > 0) return found;
  if (positions.size === 0) return [error('at least one trust anchor must be provided')];
  const repeated = [...positions.values()].filter((indices) => indices.length > 1);
  return repeated.map((indices) => error(`duplicate trust anchor (indices [${indices.join(' ')}])`));
}

export const validateClusterTrustBundle = pacedValidator<ClusterTrustBundle>(() => ({
  metadata: {
    // A stored bundle may have any, because earlier releases did not check it.
    generateName: optional(
      satisfies((prefix, _, { object, old }) =>
        prefix === old?.metadata.generateName ? [] : bundleNameProblems(masked(prefix, true), object.spec.signerName),
      ),
    ),
    name: optional(satisfies((name, _, { object }) => bundleNameProblems(name, object.spec.signerName))),
  },
  spec: {
    signerName: [
      optional(signerName),
      orEmpty(invalidIf((name, _, { old }) => old && name !== (old.spec.signerName ?? ''), IMMUTABLE)),
    ],
    trustBundle: when(
      (text, _, { old }) => text !== old?.spec.trustBundle,
      firstError(
        maxBytes(MAX_BUNDLE_BYTES),
        custom((text, _parent, _context, cursor) => cursor.defer(anchorErrors(text, cursor.path))),
      ),
    ),
  },
}));

import { expect, test } from 'vitest';
import { checkUnsupported, unsupportedFields } from './unsupported-fields.ts';

test('the fields that would break a guarantee are refused, and all others give a warning', () => {
  const refused = Object.keys(unsupportedFields).filter((path) => {
    const findings = { errors: [], warnings: [] };
    checkUnsupported(path, 'other', findings);
    expect([...findings.errors, ...findings.warnings]).toEqual([expect.stringContaining(path)]);
    return findings.errors.length > 0;
  });
  expect(refused).toEqual([
    ...['topologyManagerPolicy', 'topologyManagerPolicyOptions', 'memoryManagerPolicy', 'reservedMemory'],
    ...['qosReserved', 'cgroupsPerQOS', 'cpuCFSQuotaPeriod', 'enableServer', 'readOnlyPort'],
    ...['authentication.anonymous.enabled', 'authentication.webhook.enabled', 'authorization.mode'],
    ...['tlsCertFile', 'tlsPrivateKeyFile', 'clientCertificateKeyAlgorithm', 'serverCertificateKeyAlgorithm'],
    'tlsCurvePreferences',
    ...['imageServiceEndpoint', 'enableControllerAttachDetach', 'runOnce', 'podCIDR'],
  ]);
});

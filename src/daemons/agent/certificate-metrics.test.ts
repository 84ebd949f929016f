import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { testServerCertificate } from '../../../test/support/x509-testing.ts';
import { metricsText } from '../../lib/metrics.ts';
import { certificateMetrics } from './certificate-metrics.ts';

const { cert, key } = testServerCertificate({ ips: ['192.0.2.1'] });
const clock = { now: () => new X509Certificate(cert).validToDate.getTime() - 90_000 };
const samples = (credentials: Parameters<typeof certificateMetrics>[0]) =>
  metricsText(certificateMetrics(credentials, clock)).match(/^kubelet.*/gm);

test('a joined node reports the time left and the failed renewals of both certificates', () => {
  const serving = { current: () => ({ cert, key, clientCa: '' }), onChange() {} };
  expect(samples({ node: { server: '', cert }, serving, renewalFailures: () => ({ client: 2, server: 0 }) })).toEqual([
    'kubelet_certificate_manager_client_ttl_seconds 90',
    'kubelet_certificate_manager_server_ttl_seconds 90',
    'kubelet_certificate_manager_client_expiration_renew_errors 2',
    'kubelet_server_expiration_renew_errors 0',
  ]);
});

test('a node without certificates reports none as expired', () => {
  expect(samples({ node: { server: '', token: 't' }, serving: undefined })).toBeNull();
});

import { expect, test } from 'vitest';
import type { KubeObject } from '../../kube/api/machinery/resource.ts';
import { diagnoseObjects, object } from './collect/fixtures.testing.ts';

const REFUSED = "Waiting for HTTP-01 challenge propagation: wrong status code '403', expected '200'";
const IN_PLACE = { 'acme.cert-manager.io/http01-edit-in-place': 'true' };

const site = (annotations: object = {}) =>
  object(
    'networking.k8s.io/v1',
    'Ingress',
    'site',
    {
      spec: { tls: [{ hosts: ['shop.test'], secretName: 'tls' }] },
      status: { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } },
    },
    { annotations: { 'cert-manager.io/cluster-issuer': 'acme', ...annotations } },
  );
const challenge = (dnsName = 'shop.test', state = 'pending') =>
  object('acme.cert-manager.io/v1', 'Challenge', 'tls-1', {
    spec: { dnsName, type: 'HTTP-01' },
    status: { state, reason: REFUSED },
  });
const secret = object('v1', 'Secret', 'tls');
const problems = (...objects: KubeObject[]) => diagnoseObjects(objects).problems;

test("a missing certificate has its Challenge's reason as evidence", () =>
  expect(problems(site(), challenge())).toMatchObject([
    {
      reason: 'SecretNotFound',
      evidence: [`Challenge tls-1: ${REFUSED}`],
      remedy: { text: expect.stringContaining('port 80') },
    },
  ]));

test('a failing challenge is a warning while the Secret has an old or temporary certificate', () =>
  expect(problems(site(IN_PLACE), challenge(), secret)).toMatchObject([
    { reason: 'ChallengeFailed', severity: 'warning', remedy: { text: expect.stringContaining('edit-in-place') } },
  ]));

test("a challenge that has passed, or another host's, is no problem", () =>
  expect(problems(site(), secret, challenge('shop.test', 'valid'), challenge('other.test'))).toEqual([]));

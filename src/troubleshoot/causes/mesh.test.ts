import { describe, expect, test } from 'vitest';
import type { KubeObject } from '../../kube/api/machinery/resource.ts';
import { app, diagnoseObjects, ingress, object, READY, service } from './collect/fixtures.testing.ts';

const meshed = (objects: readonly KubeObject[]) =>
  objects.map((one) => ({
    ...one,
    metadata: { ...one.metadata, annotations: { 'ambient.istio.io/redirection': 'enabled' } },
  }));

const problems = (objects: readonly KubeObject[]) =>
  diagnoseObjects(objects, { question: { showRisky: true }, openPorts: [8080] }).problems;

describe('a NetworkPolicy in an ambient mesh', () => {
  const client = app(READY, { name: 'front', container: { env: [{ name: 'WEB', value: 'http://web/' }] } });
  const admitting = (port: number) =>
    object('networking.k8s.io/v1', 'NetworkPolicy', 'web', {
      spec: { podSelector: { matchLabels: { app: 'web' } }, ingress: [{ ports: [{ protocol: 'TCP', port }] }] },
    });

  test("is in order if it admits the tunnel's port", () =>
    expect(problems([...meshed([...client, ...app(READY)]), service(), admitting(15_008)])).toEqual([]));

  test("drops a client of the mesh if it admits only the application's port", () => {
    const found = problems([...meshed([...client, ...app(READY)]), service(), admitting(8080)]);
    expect(found).toMatchObject([
      { reason: 'BlockedByNetworkPolicy', remedy: { riskyCommands: [expect.stringContaining('"port":15008')] } },
    ]);
    expect(problems([...client, ...meshed(app(READY)), service(), admitting(8080)])).toEqual([]);
  });
});

describe("Skiff's ingress in front of Istio", () => {
  const ingressClass = (controller: string) =>
    object(
      'networking.k8s.io/v1',
      'IngressClass',
      'main',
      { spec: { controller } },
      { annotations: { 'ingressclass.kubernetes.io/is-default-class': 'true' } },
    );
  const policy = (name: string, mode: string, spec: object = {}, namespace = 'shop') =>
    object('security.istio.io/v1', 'PeerAuthentication', name, { spec: { mtls: { mode }, ...spec } }, { namespace });
  const root = policy('mesh', 'STRICT', {}, 'istio-system');
  const forApp = (app: string) => ({ selector: { matchLabels: { app } } });
  const withPort = (port: number, mode: string) => ({ ...forApp('web'), portLevelMtls: { [port]: { mode } } });
  const site = [ingress(), service(), ingressClass('skiff.dev/ingress')];

  test.each<[string, KubeObject[], string[]]>([
    ['no policy', [], []],
    ['a strict mesh', [root], ['mesh']],
    ['a permissive namespace in it', [root, policy('ns', 'PERMISSIVE')], []],
    ['policies that inherit', [root, policy('ns', 'UNSET'), policy('web', 'UNSET', forApp('web'))], ['mesh']],
    ["another workload's policy", [policy('db', 'STRICT', forApp('db'))], []],
    ['an exception for the port', [root, policy('web', 'STRICT', withPort(8080, 'PERMISSIVE'))], []],
    ["an exception for the Service's port", [policy('web', 'STRICT', withPort(80, 'PERMISSIVE'))], ['web']],
    ['a strict port', [policy('web', 'PERMISSIVE', withPort(8080, 'STRICT'))], ['web']],
  ])('with %s', (_, policies, names) =>
    expect(problems([...site, ...meshed(app(READY)), ...policies])).toMatchObject(
      names.map((name) => ({ reason: 'BlockedByMesh', subject: { name }, remedy: { risk: 'loosening' } })),
    ),
  );

  test("the remedy changes the workload's own policy, because Istio would ignore a second one", () => {
    const commands = (one: KubeObject) => problems([...site, ...meshed(app(READY)), one])[0]?.remedy.riskyCommands;
    expect(commands(root)).toEqual([expect.stringContaining('"portLevelMtls":{"8080":{"mode":"PERMISSIVE"}}')]);
    expect(commands(policy('web', 'STRICT', forApp('web')))).toEqual([
      expect.stringMatching(/^kubectl patch peerauthentication\S* web /),
    ]);
  });

  test('nothing is concluded about pods outside the mesh, or other controllers', () => {
    expect(problems([...site, ...app(READY), root])).toEqual([]);
    expect(problems([ingress(), service(), ingressClass('example.com/edge'), ...meshed(app(READY)), root])).toEqual([]);
  });
});

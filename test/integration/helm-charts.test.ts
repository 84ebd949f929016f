import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  ADOPT_ANNOTATION,
  type HelmChartSpec,
  helmchartconfigs,
  helmcharts,
  UNMANAGED_ANNOTATION,
} from '../../src/addons/helm/api.ts';
import { setAddon } from '../../src/addons/manager/commands.ts';
import { customresourcedefinitions } from '../../src/kube/api/apiextensions/v1.gen.ts';
import {
  configmaps,
  namespaces,
  persistentvolumeclaims,
  secrets,
  serviceaccounts,
} from '../../src/kube/api/core/v1.gen.ts';
import { findCondition } from '../../src/kube/api/machinery/conditions.ts';
import { rolebindings, roles } from '../../src/kube/api/rbac/v1.gen.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { createHttpClient } from '../../src/kube/client/http/http-client.ts';
import { parseKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { HELM_CHART_LABEL } from '../../src/kube/helm/releases.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { startCluster, type TestCluster } from '../../src/testing/cluster/index.ts';
import { type ChartSources, chartArchive, serveRepository, writeRepository } from '../support/charts.ts';
import { whyNoHelm, whyNoProgram } from '../support/hosts/requirements.ts';

const reason = whyNoProgram('helm');

/** Shows its values in a ConfigMap. `fail` names a hook that fails, and `extra` adds one. */
const echo: ChartSources = {
  'templates/all.yaml': `apiVersion: v1
kind: ConfigMap
metadata: {name: "{{ .Release.Name }}"}
data: {version: "{{ .Chart.Version }}", values: {{ toJson .Values | quote }}}
{{- if .Values.claim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
{{- end }}
{{- if .Values.fail }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: Not_Valid, annotations: {helm.sh/hook: "{{ .Values.fail }}"}}
{{- end }}
{{- with .Values.extra }}
---
{{ toYaml . }}
{{- end }}`,
};

describe.skipIf(reason !== undefined)('HelmChart', () => {
  let cluster: TestCluster;
  let client: Client;
  let dir: string;
  let repository: Awaited<ReturnType<typeof serveRepository>>;
  let chartContent: string;
  const clients: Client[] = [];

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skiff-helm-charts-'));
    [cluster, repository] = await Promise.all([
      startCluster({ https: true, addons: ['helm'] }),
      serveRepository(dir),
      writeRepository(dir, 'echo', echo),
    ]);
    client = cluster.client;
    chartContent = (await chartArchive('echo', '0.1.0', echo)).toString('base64');
    writeFileSync(join(dir, 'kubeconfig'), cluster.https?.kubeconfig ?? '');
  });

  afterAll(async () => {
    for (const one of clients) await one.close();
    await cluster?.stop();
    repository?.close();
    rmSync(dir, { recursive: true });
  });

  const create = (namespace: string, spec: HelmChartSpec, as = client) =>
    as.resource(helmcharts).create(namespace, { metadata: { name: 'app' }, spec });
  const change = (namespace: string, spec: object, as = client) =>
    as.resource(helmcharts).patch(namespace, 'app', { type: 'merge', body: { spec } });
  async function stateOf(namespace: string) {
    const { metadata, status } = await client.resource(helmcharts).get(namespace, 'app');
    const condition = findCondition(status?.conditions, 'Deployed');
    return condition?.observedGeneration === metadata.generation ? `${condition?.reason}: ${condition?.message}` : '';
  }
  const reaches = (namespace: string, state: RegExp) =>
    expect.poll(() => stateOf(namespace), { timeout: 60_000 }).toMatch(state);
  const installed = (namespace: string) =>
    client
      .resource(configmaps)
      .get(namespace, 'app')
      .then(
        ({ data }) => ({ version: data?.version, ...JSON.parse(data?.values ?? '') }),
        () => undefined,
      );
  const isGone = (namespace: string) =>
    expect.poll(async () => (await client.resource(helmcharts).list(namespace)).items, { timeout: 60_000 }).toEqual([]);
  const putSecret = (namespace: string, name: string, stringData: Record<string, string>) =>
    client
      .resource(secrets)
      .patch(namespace, name, { type: 'apply', body: { metadata: { name }, stringData } }, { fieldManager: 'test' });
  const helm = (...args: string[]) => promisify(execFile)('helm', [...args, `--kubeconfig=${join(dir, 'kubeconfig')}`]);

  async function bind(
    namespace: string,
    subject: { kind: string; name: string; namespace?: string },
    kind: string,
    name: string,
  ) {
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind, name };
    await client
      .resource(rolebindings)
      .create(namespace, { metadata: { name: subject.name }, subjects: [subject], roleRef });
  }
  function clientOf(impersonate: string) {
    const config = parseKubeconfig(cluster.https?.kubeconfig ?? '', { directory: dir });
    const user = createHttpClient({ config, impersonate, userAgent: 'test', clock: realClock });
    clients.push(user);
    return user;
  }
  /** A namespace in which the user "alice" and the ServiceAccount "deployer" have the role edit. */
  async function tenant() {
    const namespace = await cluster.createNamespace();
    await client.resource(serviceaccounts).create(namespace, { metadata: { name: 'deployer' } });
    await bind(namespace, { kind: 'ServiceAccount', name: 'deployer', namespace }, 'ClusterRole', 'edit');
    await bind(namespace, { kind: 'User', name: 'alice' }, 'ClusterRole', 'edit');
    return { namespace, alice: clientOf('alice') };
  }

  test('a k3s manifest installs from a private repository, follows its config and Secrets, and uninstalls', async () => {
    const namespace = await cluster.createNamespace();
    await putSecret(namespace, 'login', { username: 'reader', password: 'secret' });
    await putSecret(namespace, 'values', { 'a.yaml': 'c: secret\nd: secret\ne: secret' });
    await create(namespace, {
      ...{ repo: `${repository.url}/private`, chart: 'echo', version: '1.0.0', authSecret: { name: 'login' } },
      ...{ targetNamespace: 'made', createNamespace: true, valuesContent: 'a: content\nb: content\nc: content' },
      values: { b: 'values', c: 'values' },
      valuesSecrets: [
        { name: 'values', keys: ['a.yaml'] },
        { name: 'absent', keys: ['a'], ignoreUpdates: true },
      ],
      set: { e: 'x,y', 'f.count': 3, 'f.text': '3', 'f.on': 'true' },
    });
    await reaches(namespace, /^Deployed: Revision 1 is deployed, with echo 1.0.0.$/);
    const f = { count: 3, text: '3', on: true };
    expect(await installed('made')).toEqual({
      version: '1.0.0',
      a: 'content',
      b: 'values',
      c: 'secret',
      d: 'secret',
      e: 'x,y',
      f,
    });

    const spec = { valuesContent: 'd: config\ne: config' };
    await client.resource(helmchartconfigs).create(namespace, { metadata: { name: 'app' }, spec });
    await reaches(namespace, /^Deployed: Revision 2/);
    await putSecret(namespace, 'values', { 'a.yaml': 'c: changed' });
    await reaches(namespace, /^Deployed: Revision 3/);
    expect(await installed('made')).toMatchObject({ c: 'changed', d: 'config', e: 'x,y' });
    expect((await helm('list', '-n', 'made')).stdout).toMatch(/app\s+made\s+3\s.*deployed\s+echo-1.0.0/);

    const rival = await cluster.createNamespace();
    await create(rival, { chartContent, targetNamespace: 'made', backOffLimit: 0 });
    await reaches(rival, new RegExp(`^Failed: the release belongs to the HelmChart ${namespace}/app`));
    await client.resource(helmcharts).delete(rival, 'app');
    await isGone(rival);
    expect(await installed('made')).toBeDefined();

    await client.resource(helmcharts).delete(namespace, 'app');
    await isGone(namespace);
    expect(await installed('made')).toBeUndefined();
  });

  test('a failed upgrade keeps the release, and a volume that the new values drop', async () => {
    const namespace = await cluster.createNamespace();
    await create(namespace, {
      chart: `${repository.url}/echo-2.0.0.tgz`,
      valuesContent: 'claim: true',
      backOffLimit: 0,
    });
    await reaches(namespace, /^Deployed/);
    await change(namespace, { valuesContent: 'a: 1\nb: [' });
    await reaches(namespace, /^Failed: invalid values: spec.valuesContent:2: invalid YAML/);
    await change(namespace, { valuesContent: 'fail: post-upgrade' });
    await reaches(namespace, /^Failed: .*Not_Valid/s);
    await change(namespace, { valuesContent: null, failurePolicy: 'abort' });
    await reaches(namespace, /^Failed: .*helm rollback/s);
    await change(namespace, { failurePolicy: 'reinstall' });
    await reaches(namespace, /^Deployed: Revision 3/);
    expect(await installed(namespace)).toEqual({ version: '2.0.0' });
    const claim = await client.resource(persistentvolumeclaims).get(namespace, 'data');
    expect(claim.metadata.deletionTimestamp).toBeUndefined();
  });

  test('a failed install is repeated as an install, with its hooks, and the history stays short', async () => {
    const namespace = await cluster.createNamespace();
    await create(namespace, { chartContent, values: { fail: 'post-install' }, backOffLimit: 0 });
    for (const attempt of [2, 3]) {
      await reaches(namespace, /^Failed: .*Not_Valid/s);
      await change(namespace, { values: attempt === 2 ? { attempt } : { fail: null } });
    }
    await reaches(namespace, /^Deployed: Revision 3/);
    const { items } = await client.resource(secrets).list(namespace);
    expect(items.map(({ metadata }) => metadata.labels?.version)).toEqual(['2', '3']);
  });

  test.skipIf(whyNoHelm())('takeOwnership and forceConflicts adopt an object that somebody else made', async () => {
    const namespace = await cluster.createNamespace();
    await client.resource(configmaps).create(namespace, { metadata: { name: 'app' }, data: { version: 'mine' } });
    await create(namespace, { chartContent, serverSide: 'true', backOffLimit: 0 });
    await reaches(namespace, /^Failed: .*invalid ownership metadata/s);
    await change(namespace, { takeOwnership: true, forceConflicts: true });
    await reaches(namespace, /^Deployed/);
    expect(await installed(namespace)).toEqual({ version: '0.1.0' });
  });

  test.each([
    [{ chart: '/var/lib/skiff' }, 'chart must be'],
    [{ chart: '--post-renderer=sh', repo: 'https://example.com' }, 'chart must be'],
    [{ chart: 'a', repo: 'file:///etc' }, 'repo must be'],
    [{ chart: 'https://%{KUBERNETES_API}%/static/charts/a.tgz' }, 'static charts'],
    [{ chartContent: 'AA==', jobImage: 'helm' }, 'spec.jobImage'],
    [{ chartContent: 'AA==', securityContext: {} }, 'spec.securityContext'],
    [{ chartContent: 'AA==', podSecurityContext: {} }, 'spec.podSecurityContext'],
    [{ chartContent: 'AA==', helmVersion: 'v2' }, 'spec.helmVersion'],
    [{ chartContent: 'AA==', timeout: '9h' }, 'spec.timeout'],
    [
      { chartContent: 'AA==', valuesSecrets: [{ name: '../kube-system/a', keys: ['a'] }] },
      'spec.valuesSecrets[0].name',
    ],
  ])('%j is refused by name', async (spec, message) => {
    await expect(create('default', spec)).rejects.toThrow(message);
  });

  test("a chart's schema is checked, but cannot make Helm read a file", async () => {
    const namespace = await cluster.createNamespace();
    writeFileSync(join(dir, 'private.json'), '{"const": "only-on-the-server"}');
    const withSchema = async (a: object) =>
      (
        await chartArchive('echo', '0.1.0', { ...echo, 'values.schema.json': JSON.stringify({ properties: { a } }) })
      ).toString('base64');
    await create(namespace, { chartContent: await withSchema({ type: 'integer' }), valuesContent: 'b: 1\na: text' });
    await reaches(namespace, /^Failed: .*schema of echo: spec.valuesContent:2: a: /);
    await change(namespace, { chartContent: await withSchema({ $ref: `file://${dir}/private.json` }) });
    await reaches(namespace, /^Deployed: .*not checked against echo\/values.schema.json/);
  });

  test('only an administrator may write objects without a ServiceAccount', async () => {
    const { namespace, alice } = await tenant();
    const refusal = 'without spec.serviceAccountName';
    await expect(create(namespace, { chartContent }, alice)).rejects.toThrow(refusal);
    const configs = alice.resource(helmchartconfigs);
    await expect(configs.create(namespace, { metadata: { name: 'app' } })).rejects.toThrow(refusal);
    await configs.create(namespace, {
      metadata: { name: 'app' },
      spec: { serviceAccountName: 'deployer', values: { a: 1 } },
    });
    await create(namespace, { chartContent });
    await reaches(namespace, /^Failed: the HelmChartConfig has the serviceAccountName "deployer"/);
    await expect(change(namespace, { valuesContent: 'a: 1' }, alice)).rejects.toThrow(refusal);
    await expect(change(namespace, { serviceAccountName: 'deployer' }, alice)).rejects.toThrow(refusal);
    await client.resource(helmchartconfigs).create(namespace, { metadata: { name: 'other' } });
    const body = { spec: { serviceAccountName: 'deployer' } };
    await expect(configs.patch(namespace, 'other', { type: 'merge', body })).rejects.toThrow(refusal);
    await expect(alice.resource(helmcharts).delete(namespace, 'app')).rejects.toThrow(refusal);
    await expect(alice.resource(helmcharts).deleteCollection(namespace)).rejects.toThrow(refusal);
    await expect(change(namespace, { targetNamespace: 'other' })).rejects.toThrow('immutable');
    expect(await installed(namespace)).toBeUndefined();
  });

  test("a tenant can write neither the values nor the revisions of an administrator's HelmChart", async () => {
    const { namespace, alice } = await tenant();
    await putSecret(namespace, 'values', { a: `# ${'-'.repeat(40_000)}\n---\na: 1\n---\nb: 2\n` });
    await create(namespace, { chartContent, valuesSecrets: [{ name: 'values', keys: ['a'] }] });
    await reaches(namespace, /^Deployed/);
    expect(await installed(namespace)).toEqual({ version: '0.1.0', a: 1, b: 2 });
    const api = alice.resource(secrets);
    const edit = (name: string) => api.patch(namespace, name, { type: 'merge', body: { stringData: { a: 'a: 2' } } });
    const refusal = `the HelmChart ${namespace}/app runs as a cluster administrator`;
    await expect(edit('values')).rejects.toThrow(refusal);
    await expect(edit('sh.helm.release.v1.app.v1')).rejects.toThrow(refusal);
    const forged = { metadata: { name: 'forged', labels: { owner: 'helm', name: 'app' } } };
    await expect(api.create(namespace, forged)).rejects.toThrow(refusal);
    await api.create(namespace, { metadata: { name: 'mine', labels: { owner: 'helm', name: 'other' } } });
    await client.resource(helmcharts).delete(namespace, 'app');
    await expect.poll(() => edit('values')).toBeDefined();
  });

  const annotate = (namespace: string, annotations: object) =>
    client.resource(helmcharts).patch(namespace, 'app', { type: 'merge', body: { metadata: { annotations } } });
  const revisionsIn = async (namespace: string) =>
    (await client.resource(secrets).list(namespace)).items.map(({ metadata }) => metadata.labels?.version);

  test("an administrator's HelmChart neither upgrades nor uninstalls revisions that a tenant planted", async () => {
    const { namespace, alice } = await tenant();
    const labels = { owner: 'helm', name: 'app', version: '1', status: 'deployed', [HELM_CHART_LABEL]: namespace };
    await alice.resource(secrets).create(namespace, { metadata: { name: 'sh.helm.release.v1.app.v1', labels } });
    await create(namespace, { chartContent });
    await reaches(namespace, /^Failed: .*adopt-release=true/);
    await change(namespace, { backOffLimit: 0 });
    await reaches(namespace, /^Failed: .*adopt-release=true/);
    await client.resource(helmcharts).delete(namespace, 'app');
    await isGone(namespace);
    expect([await installed(namespace), await revisionsIn(namespace)]).toEqual([undefined, ['1']]);
  });

  test("a tenant's release needs adoption when its HelmChart loses the ServiceAccount; an earlier release's does not", async () => {
    const { namespace, alice } = await tenant();
    await create(namespace, { chartContent, serviceAccountName: 'deployer' }, alice);
    await reaches(namespace, /^Deployed/);
    await change(namespace, { serviceAccountName: null });
    await reaches(namespace, /^Failed: .*adopt-release=true/);
    await annotate(namespace, { [ADOPT_ANNOTATION]: 'true' });
    await reaches(namespace, /^Deployed/);
    const body = { status: { revisionsTrusted: null } };
    await client.resource(helmcharts).patch(namespace, 'app', { type: 'merge', body }, { subresource: 'status' });
    await annotate(namespace, { [ADOPT_ANNOTATION]: null });
    const isTrusted = async () => (await client.resource(helmcharts).get(namespace, 'app')).status?.revisionsTrusted;
    await expect.poll(isTrusted).toBe(true);
    await annotate(namespace, { [UNMANAGED_ANNOTATION]: '' });
    await expect.poll(isTrusted).toBe(false);
  });

  test('only its own failed revisions are pruned', async () => {
    const { namespace, alice } = await tenant();
    for (const [version, owner] of Object.entries({ 1: '', 2: 'elsewhere', 3: namespace, 4: namespace })) {
      const labels = { owner: 'helm', name: 'app', version, status: 'failed', [HELM_CHART_LABEL]: owner };
      await alice
        .resource(secrets)
        .create(namespace, { metadata: { name: `sh.helm.release.v1.app.v${version}`, labels } });
    }
    // The archive is refused after the pruning, so Helm adds no revision.
    await create(namespace, { chartContent: 'AA==', serviceAccountName: 'deployer', backOffLimit: 0 }, alice);
    await reaches(namespace, /^Failed/);
    expect(await revisionsIn(namespace)).toEqual(['1', '2', '4']);
  });

  test('the right to create HelmCharts does not include using a ServiceAccount', async () => {
    const { namespace } = await tenant();
    const rules = [{ apiGroups: [helmcharts.group], resources: ['*'], verbs: ['*'] }];
    await client.resource(roles).create(namespace, { metadata: { name: 'charts' }, rules });
    await bind(namespace, { kind: 'User', name: 'bob' }, 'Role', 'charts');
    const spec = { chartContent, serviceAccountName: 'deployer' };
    await expect(create(namespace, spec, clientOf('bob'))).rejects.toThrow('must be allowed to create pods');
  });

  test("Helm has only the ServiceAccount's rights, also when it uninstalls", async () => {
    const { namespace, alice } = await tenant();
    await create(namespace, { chartContent, serviceAccountName: 'deployer', driver: 'configmap' }, alice);
    await reaches(namespace, /^Deployed/);
    const extra = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'escape', namespace: 'kube-system' } };
    await change(namespace, { values: { extra } }, alice);
    await reaches(namespace, new RegExp(`^Failed: .*system:serviceaccount:${namespace}:deployer.* cannot`, 's'));
    await alice.resource(serviceaccounts).delete(namespace, 'deployer');
    await alice.resource(helmcharts).delete(namespace, 'app');
    await reaches(namespace, /^UninstallFailed: serviceaccounts "deployer" not found/);
    expect(await installed(namespace)).toBeDefined();
    const body = { metadata: { annotations: { [UNMANAGED_ANNOTATION]: '' } } };
    await alice.resource(helmcharts).patch(namespace, 'app', { type: 'merge', body });
    await isGone(namespace);
  });

  test("deleting a HelmChart's namespace keeps a release with a volume in another", async () => {
    const [namespace, targetNamespace] = [await cluster.createNamespace(), await cluster.createNamespace()];
    await create(namespace, { chartContent, targetNamespace, values: { claim: true } });
    await reaches(namespace, /^Deployed/);
    await client.resource(namespaces).delete('', namespace);
    await isGone(namespace);
    expect(await installed(targetNamespace)).toBeDefined();
  });

  test('a HelmChart does not block the deletion of its namespace', async () => {
    const { namespace, alice } = await tenant();
    await create(namespace, { chartContent, serviceAccountName: 'deployer' }, alice);
    await reaches(namespace, /^Deployed/);
    await client.resource(rolebindings).delete(namespace, 'deployer');
    await client.resource(namespaces).delete('', namespace);
    await isGone(namespace);
  });

  test('disabling the add-on keeps releases and the policy; enabling it again upgrades nothing', async () => {
    const { namespace, alice } = await tenant();
    await create(namespace, { chartContent });
    await reaches(namespace, /^Deployed/);
    const finalizers = async () => (await client.resource(helmcharts).get(namespace, 'app')).metadata.finalizers ?? [];
    await setAddon(client, 'helm', 'disabled', realClock);
    expect(await finalizers()).toEqual([]);
    await expect(change(namespace, { valuesContent: 'a: 1' }, alice)).rejects.toThrow(
      'without spec.serviceAccountName',
    );
    await change(namespace, { backOffLimit: 1 });
    await setAddon(client, 'helm', 'enabled', realClock);
    await reaches(namespace, /^Deployed: Revision 1 /);
    expect(await finalizers()).toHaveLength(1);
  });

  test('deleting the CRD uninstalls nothing', async () => {
    const namespace = await cluster.createNamespace();
    await create(namespace, { chartContent });
    await reaches(namespace, /^Deployed/);
    const crds = client.resource(customresourcedefinitions);
    await crds.delete('', 'helmcharts.helm.cattle.io');
    await expect.poll(async () => (await crds.list('')).items).toHaveLength(1);
    expect(await installed(namespace)).toBeDefined();
  });
});

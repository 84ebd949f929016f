import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { loadKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { eventually } from '../support/eventually.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import { releases, whyNoContainers, whyNoKubectl, whyNoRelease } from '../support/hosts/requirements.ts';
import { checkoutCommand, SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { runOnePod, startWeb, webContainers } from '../support/hosts/workloads/web.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoRelease();

const password = 'correct-horse-battery-staple';
const workload = (kind: string, name: string, container = '') => `
apiVersion: apps/v1
kind: ${kind}
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "${busyboxImageName}", command: [sleep, "9999"], ${container}}]`;
const manifests = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---${workload('DaemonSet', 'daemon')}
---${workload('StatefulSet', 'db', 'envFrom: [{secretRef: {name: db}}], volumeMounts: [{name: data, mountPath: /data}]')}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
`;

describe.skipIf(reason !== undefined).each(releases)('a data directory of store format $storeFormat', (release) => {
  let cluster: SkiffCluster;
  let before: Awaited<ReturnType<typeof storedObjects>>;
  let oldKubeconfig: string;
  const output = { statusOverOld: '', up: '' };
  let containers: string[];

  const inDatabase = (script: string) => cluster.exec('db-0', script);
  /** Everything but status and bookkeeping, which a restart changes. */
  async function storedObjects() {
    const kinds = 'deploy,rs,ds,sts,controllerrevisions,pods,svc,secrets,sa,pvc,pv,sc,crd,widgets';
    const objects = [];
    for (const { metadata, status, ...rest } of JSON.parse(await cluster.kubectl(['get', kinds, '-ojson'])).items)
      objects.push({ ...rest, metadata: { ...metadata, resourceVersion: undefined } });
    return objects;
  }

  beforeAll(async () => {
    cluster = await SkiffCluster.create('upgrade');
    cluster.command = await releaseCommand(release.commit);
    const encryption = join(cluster.home, 'encryption.yaml');
    writeFileSync(
      encryption,
      `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: one, secret: "${randomBytes(32).toString('base64')}"}]}}]}]`,
    );
    await cluster.up('--server-flag', `encryption-provider-config=${encryption}`);
    await cluster.kubectl(['create', 'secret', 'generic', 'db', `--from-literal=PASSWORD=${password}`]);
    await cluster.kubectl(['apply', '-f', '-'], manifests);
    await startWeb(cluster);
    await cluster.apply({ apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w' }, spec: { size: 3 } });
    for (const name of ['ds/daemon', 'sts/db']) await cluster.kubectl(['rollout', 'status', name, '--timeout=90s']);
    await inDatabase('echo precious > /data/rows');
    before = await storedObjects();
    // The only migration of these objects: a local volume of 0.1.0 records its node.
    for (const { kind, metadata } of before)
      if (kind === 'PersistentVolume' && release.storeFormat < 3)
        metadata.annotations['skiff.dev/local-path-node'] = 'node-a';
    oldKubeconfig = join(cluster.home, 'old.kubeconfig');
    writeFileSync(oldKubeconfig, readFileSync(join(cluster.dataDir, 'admin.kubeconfig')));

    containers = await webContainers(cluster);

    cluster.command = checkoutCommand;
    output.statusOverOld = (await cluster.skiff('status')).stdout;
    const started = await cluster.skiff('up');
    expect(started).toMatchObject({ code: 0 });
    output.up = started.stdout + started.stderr;
  }, 300_000);
  afterAll(() => cluster?.remove());

  it('runs its pods, with their volume, Secret, Service and loaded image', async () => {
    expect(JSON.stringify(before).includes('openshift-service-ca.crt')).toBe(release.storeFormat === 1);
    expect(await eventually(() => inDatabase('cat /data/rows; echo $PASSWORD'))).toBe(`precious\n${password}\n`);
    expect(await eventually(() => inDatabase('timeout 5 wget -qO- http://web/'))).toMatch(/^web-/);
    await eventually(() => cluster.kubectl(['exec', 'ds/daemon', '--', 'true']));
    await cluster.kubectl(['wait', '--for=condition=Ready', 'pods', '--all', '--timeout=90s']);
    await runOnePod(cluster, 'new');
  });

  it('warns of the old build only while it runs', async () => {
    expect(output.statusOverOld).toContain(`another build is running: server, node node-a (${release.version}`);
    expect(output.up).not.toContain('another build');
    expect((await cluster.skiff('status')).stdout).toMatch(/^✓ version +\d+\.\d+\.\d+\+[0-9a-f]{8}/m);
  });

  it('serves DNS itself while the agent restarts', () => {
    expect(output.up).toContain('Containers keep running.');
    expect(output.up).not.toContain('Warning: DNS');
  });

  it('restarts no container, and leaves a backup from before', async () => {
    expect(await webContainers(cluster)).toEqual(containers);
    const file = /The backup from before is (\S+)\. /.exec(output.up)?.[1] ?? '';
    expect(await cluster.skiff('restore', '--verify-only', file)).toMatchObject({ code: 0 });
  });

  it('keeps every object and rolls no workload', async () => {
    await eventually(() => cluster.kubectl(['get', 'storageclass', 'sized']));
    const isNewClass = ({ kind, metadata }: (typeof before)[number]) =>
      release.storeFormat < 3 && kind === 'StorageClass' && metadata.name === 'sized';
    expect((await storedObjects()).filter((object) => !isNewClass(object))).toEqual(before);
  });

  it('accepts the old credentials', async () => {
    expect(await cluster.kubectl(['--kubeconfig', oldKubeconfig, 'get', 'nodes', '-oname'])).toBe('node/node-a\n');
  });

  it("rewrites the kubeconfig's key in the form that Java clients load", () => {
    expect(loadKubeconfig(oldKubeconfig).key).toContain(
      release.storeFormat < 4 ? 'BEGIN PRIVATE KEY' : 'BEGIN EC PRIVATE KEY',
    );
    expect(loadKubeconfig(join(cluster.dataDir, 'admin.kubeconfig')).key).toContain('BEGIN EC PRIVATE KEY');
  });

  it('keeps Secrets encrypted on disk', () => {
    const files = readdirSync(join(cluster.dataDir, 'db'), { recursive: true, withFileTypes: true });
    const bytes = Buffer.concat(files.filter((f) => f.isFile()).map((f) => readFileSync(join(f.parentPath, f.name))));
    expect(bytes.includes('k8s:enc:aescbc:v1:one')).toBe(true);
    expect(bytes.includes(btoa(password))).toBe(false);
  });

  it('is reset, also without an ownership record from its creator', async () => {
    expect(await cluster.skiff('reset', '--yes')).toMatchObject({ code: 0 });
    expect(await cluster.leftovers()).toEqual([]);
    expect(existsSync(cluster.dataDir) ? readdirSync(cluster.dataDir) : []).toEqual([]);
  });
});

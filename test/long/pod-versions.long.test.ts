/** The pod fields of Kubernetes 1.37 and 1.38, and pods that run with a warning, on a real node. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PodCertificateRequest } from '../../src/kube/api/certificates/v1.gen.ts';
import { jsonParse } from '../../src/lib/json-parse.ts';
import { eventually } from '../support/eventually.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { createPod, podManifest } from '../support/hosts/workloads/image-pods.ts';
import { issued, SIGNER } from '../support/pod-signer.ts';

describe.skipIf(whyNoContainers() ?? whyNoKubectl())('a node of Kubernetes 1.38', () => {
  let cluster: SkiffCluster;
  let dir: string;

  const isReady = (name: string) => cluster.kubectl(`wait pod/${name} --for=condition=Ready --timeout=60s`);
  async function run(name: string, container: object, spec: object = {}) {
    await createPod(cluster, name, container, spec);
    await isReady(name);
  }
  const hasEvent = (reason: string) =>
    eventually(async () => expect(await cluster.kubectl('get events -o custom-columns=:.reason')).toContain(reason));
  const mounting = (volumes: Record<string, object>) =>
    [
      { volumeMounts: Object.keys(volumes).map((name) => ({ name, mountPath: `/${name}` })) },
      { volumes: Object.entries(volumes).map(([name, source]) => ({ name, ...source })) },
    ] as const;

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skiff-pod-versions-'));
    const config = {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      staticPodPath: join(dir, 'manifests'),
      defaultPodSysctls: { 'net.ipv4.tcp_keepalive_time': 123, 'kernel.msgmax': '4321' },
    };
    mkdirSync(config.staticPodPath);
    writeFileSync(join(dir, 'kubelet.json'), JSON.stringify(config));
    cluster = await SkiffCluster.create('versions');
    await cluster.up(
      '--kubernetes-version=1.38',
      '--server-flag=feature-gates=PodCertificateMLDSA=true',
      `--kubelet-config=${join(dir, 'kubelet.json')}`,
    );
  }, 600_000);
  afterAll(async () => {
    await cluster.skiff('down', '--timeout=5s');
    const leftovers = await cluster.leftovers();
    await cluster.remove();
    rmSync(dir, { recursive: true });
    expect(leftovers).toEqual([]);
  }, 120_000);

  it('stops a container with its stopSignal', async () => {
    const script = 'trap "exit 42" USR1; trap "exit 15" TERM; while :; do sleep 0.2; done';
    const livenessProbe = {
      exec: { command: ['test', '!', '-e', '/stop'] },
      periodSeconds: 1,
      failureThreshold: 1,
      timeoutSeconds: 20,
    };
    await run(
      'signal',
      { command: ['sh', '-c', script], lifecycle: { stopSignal: 'SIGUSR1' }, livenessProbe },
      { os: { name: 'linux' }, restartPolicy: 'Never', terminationGracePeriodSeconds: 30 },
    );
    expect(await cluster.field('pod/signal', '.status..stopSignal')).toBe('SIGUSR1');
    await cluster.exec('signal', 'touch /stop');
    await eventually(async () => expect(await cluster.field('pod/signal', '..state.terminated.exitCode')).toBe('42'));
  });

  it('gives volumes their modes and owners', async () => {
    const token = { projected: { defaultUser: 7, sources: [{ serviceAccountToken: { path: 't' } }] } };
    const [disk, memory] = [{ emptyDir: { mode: 0o1750 } }, { emptyDir: { medium: 'Memory', mode: 0o700 } }];
    await run('modes', ...mounting({ disk, memory, token }));
    expect(await cluster.exec('modes', 'stat -L -c %a:%u /disk /memory /token/t')).toBe('1750:0\n700:0\n600:7\n');
  });

  it('resizes memory volumes with their sizeLimit and the memory limit, but not below their files', async () => {
    const [mounts, volumes] = mounting({
      sized: { emptyDir: { medium: 'Memory', sizeLimit: '8Mi' } },
      free: { emptyDir: { medium: 'Memory' } },
    });
    const resources = (memory: string) => ({ requests: { memory: '32Mi' }, limits: { memory } });
    await run('resized', { ...mounts, resources: resources('64Mi') }, volumes);
    const resize = (spec: object) =>
      cluster.kubectl(['patch', 'pod/resized', '--subresource=resize', '-p', JSON.stringify({ spec })]);
    const limit = (sizeLimit: string) => resize({ volumes: [{ name: 'sized', emptyDir: { sizeLimit } }] });
    const progress = () => cluster.field('pod/resized', '.status.conditions[?(@.type=="PodResizeInProgress")].message');
    const hasMiB = (...sizes: number[]) =>
      eventually(async () => {
        const pages = await cluster.exec(
          'resized',
          'stat -f -c %b*%S/1048576 /sized /free | while read n; do echo $((n)); done',
        );
        expect(pages.trim().split('\n').map(Number)).toEqual(sizes);
      });
    await limit('16Mi');
    await hasMiB(16, 64);
    await hasEvent('ResizeCompleted');
    await resize({ containers: [{ name: 'main', resources: resources('128Mi') }] });
    await hasMiB(16, 128);
    await cluster.exec('resized', 'dd if=/dev/zero of=/sized/file bs=1M count=12');
    await limit('4Mi');
    await eventually(async () => expect(await progress()).toContain('failed to resize volume sized'));
    await cluster.exec('resized', 'rm /sized/file');
    await hasMiB(4, 128);
    await eventually(async () => expect(await progress()).toBe(''));
    expect(await cluster.field('pod/resized', '..restartCount')).toBe('0');
  });

  it('projects an ML-DSA key once a signer has answered', async () => {
    const podCertificate = { signerName: SIGNER, keyType: 'MLDSA65', credentialBundlePath: 'identity' };
    await createPod(cluster, 'signed', ...mounting({ tls: { projected: { sources: [{ podCertificate }] } } }));
    const request: PodCertificateRequest = await eventually(async () =>
      jsonParse(await cluster.field('podcertificaterequests', '.items[0]')),
    );
    await cluster.kubectl('replace --subresource=status -f -', JSON.stringify(issued(request, Date.now())));
    await isReady('signed');
    const identity = await cluster.exec('signed', 'cat /tls/identity');
    expect(new X509Certificate(identity).checkPrivateKey(createPrivateKey(identity))).toBe(true);
  });

  it("sets the node's default sysctls, unless the pod has its own", async () => {
    const sysctls = [{ name: 'net.ipv4.tcp_keepalive_time', value: '456' }];
    await Promise.all([run('default', {}), run('own', {}, { securityContext: { sysctls } })]);
    const read = 'cat /proc/sys/net/ipv4/tcp_keepalive_time /proc/sys/kernel/msgmax';
    expect([await cluster.exec('default', read), await cluster.exec('own', read)]).toEqual([
      '123\n4321\n',
      '456\n4321\n',
    ]);
  });

  it('runs a pod with binary data, an empty source and a subPathExpr of the whole volume', async () => {
    const data = { key: Buffer.from('6be28279', 'hex').toString('base64') };
    await cluster.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'binary' }, data });
    const env = [
      { name: 'KEY', valueFrom: { secretKeyRef: { name: 'binary', key: 'key' } } },
      { name: 'DIR', value: '.' },
    ];
    const volumes = [{ name: 'v', projected: { sources: [{}, { secret: { name: 'binary' } }] } }];
    await run('lenient', { env, volumeMounts: [{ name: 'v', mountPath: '/v', subPathExpr: '$(DIR)' }] }, { volumes });
    expect(await cluster.exec('lenient', 'echo $KEY; ls /v')).toBe('k\ufffd\ufffdy\nkey\n');
    await hasEvent('InvalidEnvironmentVariable');
    await hasEvent('ProjectedSourceEmpty');
  });

  it('runs a static pod with an unknown field and empty resources', async () => {
    const manifest = podManifest('static', { resources: { requests: { cpu: '10m' } } }, { resources: {}, unknown: 1 });
    writeFileSync(join(dir, 'manifests/pod.json'), JSON.stringify(manifest));
    await eventually(() => isReady('static-node-a'));
    expect(await cluster.field('pod/static-node-a', '.status.qosClass')).toBe('Burstable');
    await eventually(async () =>
      expect(await cluster.kubectl('describe pod/static-node-a')).toContain('ManifestPartlyIgnored'),
    );
  });
});

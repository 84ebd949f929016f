import { type ChildProcess, execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { kubectlProgram, whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { checkoutCommand, SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';

const reason = whyNoContainers() ?? whyNoKubectl();

const nodeIp = '192.168.77.3';

/** A server without a node, and a machine that joins it (another address of the same network namespace). */
describe.skipIf(reason !== undefined)('certificates, users and nodes that join', () => {
  let cluster: SkiffCluster;
  let nodeDir: string;
  const running: ChildProcess[] = [];
  const start = (...args: string[]): ChildProcess => {
    const child = cluster.namespace.spawn(checkoutCommand, args, cluster.env);
    // Drain the output, since a full pipe would block the process.
    child.stdout?.resume();
    child.stderr?.resume();
    running.push(child);
    return child;
  };
  const stop = async (child: ChildProcess) => {
    const ended = new Promise((resolve) => child.once('close', resolve));
    child.kill();
    await ended;
  };
  const kubectl = (line: string, input?: unknown) =>
    cluster.kubectl(line, input === undefined ? undefined : JSON.stringify(input));
  const agentFlags = () => ['--data-dir', nodeDir, '--node-name', 'node-b', '--node-ip', nodeIp];
  const kubeletCertificate = (name: string) =>
    new X509Certificate(readFileSync(join(nodeDir, 'agent', 'pki', `kubelet-${name}-current.pem`)));

  beforeAll(async () => {
    cluster = await SkiffCluster.create('certs');
    nodeDir = join(cluster.home, 'node');
    cluster.env.KUBECONFIG = join(cluster.dataDir, 'admin.kubeconfig');
    await cluster.namespace.run('ip', ['address', 'add', `${nodeIp}/24`, 'dev', 'uplink']);
    start('server', '--data-dir', cluster.dataDir, '--advertise-address', cluster.namespace.address);
    await eventually(() => kubectl('get --raw /readyz'), { withinMs: 60_000 });
  });

  afterAll(async () => {
    for (const child of running) if (child.exitCode === null) await stop(child);
    // The settings that `skiff up` would have written. `skiff reset` needs them to clean up the node.
    const settings = {
      securePort: 6443,
      nodeName: 'node-b',
      serviceClusterIpRange: '10.96.0.0/16',
      clusterCidr: '10.244.0.0/16',
    };
    if (existsSync(nodeDir)) writeFileSync(join(nodeDir, 'cluster.json'), JSON.stringify(settings));
    await cluster?.namespace.run(checkoutCommand, ['reset', '--yes', '--timeout=0', '--data-dir', nodeDir], {
      env: cluster.env,
    });
    await cluster?.remove();
  });

  it('issues user certificates for approved CSRs, and none for denied ones', async () => {
    const file = (name: string) => join(cluster.home, name);
    const ask = async (user: string) => {
      const request = [
        'req',
        '-new',
        '-newkey',
        'rsa:2048',
        '-nodes',
        '-keyout',
        file(`${user}.key`),
        '-subj',
        `/O=devs/CN=${user}`,
      ];
      const pem = execFileSync('openssl', request, { stdio: ['ignore', 'pipe', 'ignore'] });
      await cluster.apply({
        apiVersion: 'certificates.k8s.io/v1',
        kind: 'CertificateSigningRequest',
        metadata: { name: user },
        spec: {
          request: pem.toString('base64'),
          signerName: 'kubernetes.io/kube-apiserver-client',
          expirationSeconds: 3600,
          usages: ['client auth'],
        },
      });
    };
    await ask('jane');
    await ask('mallory');
    expect(await kubectl('get csr')).toMatch(/jane .* 60m +Pending/);
    expect(await kubectl('certificate approve jane')).toContain('jane approved');
    expect(await kubectl('certificate deny mallory')).toContain('mallory denied');
    await eventually(async () => expect(await kubectl('get csr')).toMatch(/jane .* Approved,Issued/));
    expect(await kubectl('get csr mallory')).toContain('Denied');
    const certificate = await kubectl('get csr jane -o jsonpath={.status.certificate}');
    writeFileSync(file('jane.crt'), Buffer.from(certificate, 'base64'));
    const credentials = `--client-certificate=${file('jane.crt')} --client-key=${file('jane.key')} --embed-certs=true`;
    await kubectl(`config set-credentials jane ${credentials}`);
    expect(
      await kubectl('--user jane auth whoami -o jsonpath={.status.userInfo.username}{.status.userInfo.groups}'),
    ).toBe('jane["devs","system:authenticated"]');
    const { stderr } = await cluster.tryKubectl(['--user', 'jane', 'get', 'pods']);
    expect(stderr).toContain('User "jane" cannot list resource "pods"');
  });

  it('a node joins with a valid bootstrap token, and not with a wrong one', async () => {
    const command = (await cluster.skiffOutput('token', 'create')).trim().split(' ').slice(2);
    const wrong = (from: RegExp, to: string) => command.map((word) => word.replace(from, to));
    const refused = async (args: readonly string[]) => {
      const { code, stdout, stderr } = await cluster.namespace.run(
        checkoutCommand,
        ['agent', ...args, ...agentFlags()],
        {
          env: cluster.env,
        },
      );
      expect(code).not.toBe(0);
      return stdout + stderr;
    };
    expect(await refused(wrong(/^sha256:..../, 'sha256:0000'))).toContain('has no CA with the hash');
    expect(await refused(wrong(/^[a-z0-9]{6}\./, 'aaaaaa.'))).toContain('the token is invalid or expired');
    start('agent', ...command, ...agentFlags());
    await eventually(async () => expect(await kubectl('get node node-b')).toMatch(/node-b +Ready/));
    await eventually(async () =>
      expect(await kubectl('get csr')).toMatch(/kubelet-serving +system:node:node-b .*Approved,Issued/),
    );
    const image = await busyboxImage();
    const loaded = await cluster.namespace.run(checkoutCommand, ['image', 'load', image, '--data-dir', nodeDir], {
      env: cluster.env,
    });
    rmSync(dirname(image), { recursive: true });
    expect(loaded.code, loaded.stderr).toBe(0);
    await cluster.apply(podManifest('web', { command: ['sh', '-c', 'echo hello; exec sleep 3600'] }));
    await kubectl('wait --for=condition=Ready pod/web --timeout=60s');
    expect(await kubectl('logs web')).toBe('hello\n');
    expect(await kubectl('exec web -- hostname')).toBe('web\n');
  });

  it('a joined node restarts without a token', async () => {
    const agent = running.at(-1);
    if (agent) await stop(agent);
    start('agent', ...agentFlags());
    await eventually(async () => expect(await kubectl('exec web -- hostname')).toBe('web\n'));
  });

  it('rotates the CA without downtime', async () => {
    const before = kubeletCertificate('server').issuer;
    const old = readFileSync(join(cluster.dataDir, 'admin.kubeconfig'), 'utf8');
    const seen: string[] = [];
    const watch = cluster.namespace.spawn(
      kubectlProgram,
      ['get', 'configmaps', '-n', 'default', '--watch', '-o', 'name'],
      cluster.env,
    );
    watch.stdout?.on('data', (chunk: Buffer) => seen.push(chunk.toString()));
    running.push(watch);
    await eventually(async () => expect(seen.join('')).toContain('kube-root-ca.crt'));

    expect(await cluster.skiffOutput('certs', 'rotate', '--ca')).toContain('The new CA took effect');
    expect(await cluster.skiffOutput('certs', 'status')).toMatch(/CA rotation is in progress/);
    // A client with the old CA and certificate still works.
    const oldFile = join(cluster.home, 'old.kubeconfig');
    writeFileSync(oldFile, old, { mode: 0o600 });
    expect(await kubectl(`--kubeconfig ${oldFile} get --raw /readyz`)).toBe('ok');
    await eventually(async () => {
      for (const name of ['client', 'server']) expect(kubeletCertificate(name).issuer).not.toBe(before);
    });
    expect(await kubectl('exec web -- hostname')).toBe('web\n');
    await kubectl('create configmap during');
    await eventually(async () => expect(seen.join('')).toContain('configmap/during'));

    await cluster.skiffOutput('certs', 'rotate', '--ca', '--finish');
    await eventually(async () => {
      const { stderr } = await cluster.tryKubectl(['--kubeconfig', oldFile, 'get', '--raw', '/readyz']);
      expect(stderr).toMatch(/certificate signed by unknown authority|Unauthorized/);
    });
    await eventually(async () => expect(await kubectl('exec web -- hostname')).toBe('web\n'));
    expect(await kubectl('logs web')).toBe('hello\n');
    // The watch was opened with a certificate of the old CA.
    await kubectl('create configmap after');
    await eventually(async () => expect(await kubectl('get node node-b')).toMatch(/node-b +Ready/));
    await kubectl('get configmap after');
    expect(seen.join('')).not.toContain('configmap/after');
  });

  it('data directories are accessible only to their owner', () => {
    const others = execFileSync('find', [cluster.dataDir, join(nodeDir, 'agent', 'pki'), '-perm', '/077'], {
      encoding: 'utf8',
    });
    expect(others).toBe('');
    for (const dir of [cluster.dataDir, nodeDir]) expect(statSync(dir).mode & 0o777, dir).toBe(0o700);
  });
});

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { busyboxImageName } from '../e2e/busybox-image.ts';
import { installTarball, packTarball, pathWithNode } from '../e2e/package.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../e2e/requirements.ts';
import { eventually, SkiffCluster } from '../e2e/skiff-cluster.ts';
import { unpackDebianPackage } from './containerd-packages.ts';

const NFT = ['nftables', 'libnftables1', 'libnftnl11'];
const LIBRARIES = ['libc6', 'libmnl0', 'libgmp10', 'libjansson4', 'libxtables12', 'libedit2', 'libtinfo6', 'libbsd0'];

/** Returns a directory with an `nft` that runs the suite's program on the suite's own libraries. */
function unpackNft(suite: string, dir: string): string {
  unpackDebianPackage([...NFT, ...LIBRARIES, 'libmd0'], suite, dir);
  const find = (...test: string[]) =>
    execFileSync('find', [join(dir, 'root'), ...test], { encoding: 'utf8' })
      .trim()
      .split('\n');
  const libraries = find('-type', 'd', '-path', '*/lib/*', '-name', '*-linux-gnu').join(':');
  const [loader] = find('-type', 'f', '-name', 'ld-*.so*');
  const bin = join(dir, 'bin');
  mkdirSync(bin);
  const script = `#!/bin/sh\nexec '${loader}' --library-path '${libraries}' '${dir}/root/usr/sbin/nft' "$@"\n`;
  writeFileSync(join(bin, 'nft'), script, { mode: 0o755 });
  return bin;
}

const application = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: site}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: site}
spec:
  selector: {matchLabels: {app: site}}
  template:
    metadata: {labels: {app: site}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: site, persistentVolumeClaim: {claimName: site}}]
      containers: [{name: main, image: "${busyboxImageName}", volumeMounts: [{name: site, mountPath: /www}],
        command: [sh, -c, "echo started >> /www/index.html && exec httpd -f -p 8080 -h /www"]}]
---
apiVersion: v1
kind: Service
metadata: {name: site}
spec: {type: NodePort, selector: {app: site}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec: {terminationGracePeriodSeconds: 1, containers: [{name: main, image: "${busyboxImageName}", command: [sleep, "9999"]}]}
`;

const denyIngress = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'deny' },
  spec: { podSelector: {}, policyTypes: ['Ingress'] },
};

describe.skipIf(whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('apt-get'))('the installed package', () => {
  let dir: string;
  let command: string;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skiff-nft-'));
    command = await installTarball(await packTarball(dir), join(dir, 'project'));
  });
  afterAll(() => rmSync(dir, { recursive: true }));

  it.each([
    ['0.9.8', 'bullseye'],
    ['1.0.6', 'bookworm'],
    ['1.1.3', 'trixie'],
  ])('serves a Deployment with a volume by DNS name with nft %s from Debian %s', async (version, suite) => {
    const bin = unpackNft(suite, join(dir, suite));
    expect(execFileSync(join(bin, 'nft'), ['--version'], { encoding: 'utf8' })).toContain(`v${version}`);
    const cluster = await SkiffCluster.create('nft');
    onTestFinished(() => cluster.remove());
    cluster.command = command;
    cluster.env.PATH = `${bin}:${pathWithNode}`;
    const page = () => cluster.kubectl(['exec', 'client', '--', 'timeout', '3', 'wget', '-qO-', 'http://site/']);

    await cluster.up('--nodes', '2');
    await cluster.kubectl(['apply', '-f', '-'], application);
    expect(await eventually(page, { withinMs: 120_000 })).toBe('started\n');
    expect(await eventually(() => cluster.fetch('http://localhost:30080/'))).toBe('started\n');
    await cluster.kubectl(['delete', 'pods', '-l', 'app=site']);
    await eventually(async () => expect(await page()).toBe('started\nstarted\n'));

    await cluster.apply(denyIngress);
    await eventually(() => expect(page()).rejects.toThrow());
    await cluster.kubectl(['delete', 'networkpolicy', 'deny']);
    expect(await eventually(page)).toBe('started\nstarted\n');

    const status = await cluster.skiff('status');
    expect(status, status.stdout).toMatchObject({ code: 0 });
    expect(readFileSync(join(cluster.dataDir, 'logs', 'agent.log'), 'utf8')).not.toContain('nft: ');
    expect(await cluster.skiff('down')).toMatchObject({ code: 0 });
    expect(await cluster.leftovers()).toEqual([]);
  });
});

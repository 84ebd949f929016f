import { type ChildProcess, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';
import { postgresImage, postgresImageName } from '../support/hosts/workloads/postgres-image.ts';
import { natBehind } from './nat.ts';

const reason = whyNoContainers() ?? whyNoKubectl();
if (reason) console.log(`the tests of volumes are skipped: ${reason}`);

const SNAPSHOT_API = 'snapshot.storage.k8s.io';
const fromSnapshot = (name: string) => ({ dataSource: { apiGroup: SNAPSHOT_API, kind: 'VolumeSnapshot', name } });

/** node-a has the server. "far" is another machine, behind NAT. The tests build on each other. */
describe.skipIf(reason !== undefined)('volumes on two machines', () => {
  let cluster: SkiffCluster;
  let router: NetworkNamespace;
  let far: NetworkNamespace;
  let farDir: string;
  let agent: ChildProcess;
  let agentArgs: string[];
  const exec = (pod: string, script: string) => cluster.kubectl(['exec', pod, '--', 'sh', '-ec', script]);
  const onFar = (...args: string[]) => far.run(cluster.command, [...args, '--data-dir', farDir], { env: cluster.env });
  const skiff = (line: string) => cluster.skiffOutput(...line.split(' '));
  async function startAgent() {
    agent = far.spawn(cluster.command, [...agentArgs, '--data-dir', farDir, '--node-name', 'far'], cluster.env);
    for (const stream of [agent.stdout, agent.stderr]) stream?.resume();
    await eventually(() => cluster.kubectl('get --raw /api/v1/nodes/far/proxy/healthz'));
  }
  const killAgent = async () => agent?.kill('SIGKILL') && (await once(agent, 'exit'));
  const claim = (name: string, storage: string, spec: object = {}) =>
    cluster.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name },
      spec: {
        storageClassName: 'sized',
        accessModes: ['ReadWriteOnce'],
        resources: { requests: { storage } },
        ...spec,
      },
    });
  const podWithClaim = (name: string, node?: string, container: object = {}) =>
    podManifest(
      name,
      { volumeMounts: [{ name: 'data', mountPath: '/data' }], ...container },
      {
        terminationGracePeriodSeconds: 1,
        nodeSelector: node && { 'kubernetes.io/hostname': node },
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
      },
    );
  /** Runs a pod with the claim of the same name. */
  async function run(name: string, node?: string, container?: object) {
    await cluster.apply(podWithClaim(name, node, container));
    await cluster.kubectl(`wait --for=condition=Ready pod/${name} --timeout=110s`);
  }
  async function snapshot(name: string) {
    const spec = { source: { persistentVolumeClaimName: name } };
    await cluster.apply({ apiVersion: `${SNAPSHOT_API}/v1`, kind: 'VolumeSnapshot', metadata: { name }, spec });
    await cluster.kubectl(`wait --for=jsonpath={.status.readyToUse}=true vs/${name} --timeout=100s`);
  }
  const mebibytesIn = async (pod: string) => Number(await exec(pod, "df -m /data | awk 'NR == 2 { print $2 }'"));
  const stored = (dir: string) => readdirSync(join(dir, 'volumes')).filter((name) => !name.startsWith('.'));
  const loopDevices = () =>
    execFileSync('losetup', ['--list'], { encoding: 'utf8' })
      .split('\n')
      .filter((line) => line.includes(cluster.home));

  beforeAll(async () => {
    cluster = await SkiffCluster.create('volumes');
    farDir = join(cluster.home, 'far');
    ({ router, node: far } = await natBehind(cluster.namespace));
    await cluster.up();
    agentArgs = [
      'agent',
      ...((await skiff('token create')).match(/--(server|token|ca-cert-hash) \S+/g) ?? []).flatMap((flag) =>
        flag.split(' '),
      ),
    ];
    await startAgent();
    const image = await busyboxImage();
    await eventually(async () => expect(await onFar('image', 'load', image)).toMatchObject({ code: 0 }));
    rmSync(dirname(image), { recursive: true });
    await skiff('addon enable snapshots');
  });
  afterAll(async () => {
    await killAgent();
    if (far) await onFar('reset', '--yes', '--timeout=0');
    for (const namespace of [far, router, cluster]) await namespace?.remove();
  });

  it('enforces the size, reports it, and expands under a running pod across a killed agent', async () => {
    await claim('data', '64Mi');
    await run('data', 'far');
    await expect(exec('data', 'dd if=/dev/zero of=/data/big bs=1M count=70')).rejects.toThrow('No space left');
    const metrics = await eventually(async () => {
      const text = await cluster.kubectl('get --raw /api/v1/nodes/far/proxy/metrics');
      return /^kubelet_volume_stats_capacity_bytes\{.*"data".*\} (\S+)/m.exec(text) ?? expect.unreachable();
    });
    expect(Math.round(Number(metrics[1]) / 2 ** 20)).toBe(await mebibytesIn('data'));
    expect(await mebibytesIn('data')).toBeLessThan(64);
    await killAgent();
    await cluster.kubectl('patch pvc data -p {"spec":{"resources":{"requests":{"storage":"160Mi"}}}}');
    await startAgent();
    await cluster.kubectl('wait --for=jsonpath={.status.capacity.storage}=160Mi pvc/data');
    await exec('data', 'dd if=/dev/zero of=/data/big bs=1M count=70; rm /data/big; echo one >/data/file');
    expect(await cluster.kubectl('get pod data -o jsonpath={..restartCount}')).toBe('0');
  });

  it('schedules by free capacity', async () => {
    expect(await cluster.kubectl('get csinodes -o jsonpath={..drivers[*].name}')).toBe(
      'sized.skiff.dev sized.skiff.dev',
    );
    await claim('huge', '900Ti');
    await cluster.apply(podWithClaim('huge'));
    await eventually(async () =>
      expect(await cluster.kubectl('describe pod huge')).toContain('did not have enough free storage'),
    );
    expect(await cluster.kubectl('describe pvc huge')).toContain('has room for');
    await cluster.kubectl('delete pod/huge pvc/huge');
  });

  it('restores a snapshot of a block volume that was taken under writes', async () => {
    const block = { volumeMounts: [], volumeDevices: [{ name: 'data', devicePath: '/dev/data' }] };
    // The counter goes to the start first, and then to the end.
    const script = `i=0; while :; do i=$((i + 1)); for at in 0 8000; do
      printf '%-20s' $i | dd of=/dev/data bs=4096 seek=$at conv=notrunc,fsync 2>/dev/null; done; usleep 2000; done`;
    await claim('disk', '32Mi', { volumeMode: 'Block' });
    await run('disk', 'node-a', { ...block, command: ['sh', '-c', script] });
    await snapshot('disk');
    await claim('disk-copy', '32Mi', { volumeMode: 'Block', ...fromSnapshot('disk') });
    await run('disk-copy', undefined, block);
    const counter = async (pod: string, at: number) =>
      Number(await exec(pod, `dd if=/dev/data bs=4096 skip=${at} count=1 2>/dev/null | head -c 20`));
    const first = await counter('disk-copy', 0);
    expect(first).toBeGreaterThan(0);
    expect([first, first - 1]).toContain(await counter('disk-copy', 8000));
    expect(await counter('disk', 0)).toBeGreaterThan(first);
    await cluster.kubectl('delete pod/disk pvc/disk vs/disk');
  });

  it('finishes a snapshot and a clone of a claim that is deleted right after the requests', async () => {
    await claim('brief', '32Mi');
    await run('brief', 'node-a');
    await exec('brief', 'echo last >/data/file');
    await cluster.kubectl('delete pod brief');
    const spec = { source: { persistentVolumeClaimName: 'brief' } };
    await cluster.apply({
      apiVersion: `${SNAPSHOT_API}/v1`,
      kind: 'VolumeSnapshot',
      metadata: { name: 'brief' },
      spec,
    });
    await claim('cloned', '32Mi', { dataSource: { kind: 'PersistentVolumeClaim', name: 'brief' } });
    await cluster.kubectl('delete pvc brief');
    await claim('restored', '32Mi', fromSnapshot('brief'));
    await cluster.kubectl('delete vs brief');
    for (const pod of ['cloned', 'restored']) {
      await run(pod);
      expect(await exec(pod, 'cat /data/file')).toBe('last\n');
    }
    await cluster.kubectl('delete pod,pvc cloned restored');
  });

  it('restores PostgreSQL consistently from a snapshot that was taken under writes', async () => {
    await skiff(`image load ${await postgresImage(cluster.home)}`);
    const postgres = {
      image: postgresImageName,
      command: ['sh', '-ec', 'test -d $PGDATA || initdb --data-checksums --wal-segsize=1; exec postgres -c jit=off'],
      readinessProbe: { exec: { command: ['pg_isready'] }, periodSeconds: 2, timeoutSeconds: 20 },
    };
    await claim('db', '400Mi');
    await run('db', 'node-a', postgres);
    await exec('db', 'pgbench -i -q; pgbench -n -c 4 -R 100 -T 600 >/dev/null 2>&1 &');
    const count = async (pod: string) => Number(await exec(pod, "psql -tAc 'select count(*) from pgbench_history'"));
    await eventually(async () => expect(await count('db')).toBeGreaterThan(100));
    const committed = await count('db');
    await snapshot('db');
    const later = await count('db');
    await eventually(async () => expect(await count('db')).toBeGreaterThan(later));
    await cluster.kubectl('delete pod/db pvc/db');
    await claim('db-copy', '500Mi', fromSnapshot('db'));
    await run('db-copy', undefined, postgres);
    expect(await cluster.kubectl('logs db-copy')).toContain('automatic recovery in progress');
    expect(await count('db-copy')).toBeGreaterThanOrEqual(committed);
    const sums = [
      'abalance) from pgbench_accounts',
      'tbalance) from pgbench_tellers',
      'bbalance) from pgbench_branches',
      'delta) from pgbench_history',
    ];
    const totals = await exec('db-copy', `psql -tAc '${sums.map((sum) => `select sum(${sum}`).join(' union ')}'`);
    expect(totals).toMatch(/^-?\d+\n$/);
    expect(await mebibytesIn('db-copy')).toBeGreaterThan(400);
    await cluster.kubectl('delete pod/db-copy pvc/db-copy vs/db');
  });

  it('backs up every node, and restores each volume to its node', async () => {
    await claim('plain', '1Gi', { storageClassName: 'standard' });
    await cluster.apply({
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'plain' },
      spec: {
        selector: { matchLabels: { app: 'plain' } },
        template: { metadata: { labels: { app: 'plain' } }, spec: podWithClaim('plain', 'far').spec },
      },
    });
    await eventually(() => exec('plain-0', 'echo one >/data/file'));
    await snapshot('data');
    await exec('disk-copy', 'echo one | dd of=/dev/data');
    const file = join(cluster.home, 'backup.tar.gz');
    await killAgent();
    await expect(skiff(`backup ${file} --volumes --strict`)).rejects.toThrow(/--strict.*node far/);
    expect(await cluster.skiff('backup', file, '--volumes')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/backup is partial.*the volume default\/plain: node far/s),
    });
    expect(await skiff(`restore ${file} --verify-only`)).toMatch(/1 local volume.*backup is partial/s);
    await startAgent();
    expect(await skiff(`backup ${file} --volumes`)).toContain('1 local volume and 3 of other machines');
    for (const pod of ['data', 'plain-0']) await exec(pod, 'echo two >/data/file');
    await exec('disk-copy', 'echo two | dd of=/dev/data');
    await cluster.kubectl('delete vs data');
    await eventually(async () => expect(stored(farDir)).toHaveLength(2));

    await skiff('down --timeout=5s');
    expect(loopDevices().filter((line) => line.includes(cluster.dataDir))).toEqual([]);
    expect(await skiff(`restore ${file}`)).toContain('the server sends their volumes to far');
    await skiff('up');
    await eventually(async () =>
      expect(await cluster.kubectl('describe pv')).toContain('the pod data uses the data from before'),
    );
    await cluster.kubectl('delete pod data');
    await eventually(async () => expect(await exec('plain-0', 'cat /data/file')).toBe('one\n'), { withinMs: 120_000 });
    await eventually(async () => expect(await exec('disk-copy', 'head -c 4 /dev/data')).toBe('one\n'));
    await run('data');
    expect(await exec('data', 'cat /data/file')).toBe('one\n');
    await eventually(async () => expect(existsSync(join(cluster.dataDir, 'volumes/.pending'))).toBe(false));
    expect(stored(farDir)).toHaveLength(3);
  });

  it("moves a machine's volumes away, also after an interruption", async () => {
    await exec(
      'plain-0',
      `cd /data; mkdir d; ln file d/hard; ln -s /absent link; chown -h 1234:5678 file link d
      chmod 4750 file; chmod 2770 d; head -c 40000000 /dev/urandom >random`,
    );
    const name = await cluster.kubectl('get pvc plain -o jsonpath={.spec.volumeName}');
    const onHost = (dir: string, script: string) =>
      execFileSync('sh', ['-ec', script], { cwd: join(dir, 'volumes', name), encoding: 'utf8' });
    onHost(farDir, 'setcap cap_net_raw+ep random');
    const listing = "find . -printf '%p %y %m %U:%G %n %T@ %l\\n' | sort; cksum random; getcap random";
    const before = onHost(farDir, listing);
    await expect(skiff('volume move plain --to node-a')).rejects.toThrow('is in use by the pod plain-0');
    await expect(skiff('volume move plain --to nowhere')).rejects.toThrow('there is no node nowhere');
    await cluster.kubectl('drain far --force');
    await cluster.kubectl('patch statefulset plain -p {"spec":{"template":{"spec":{"nodeSelector":null}}}}');
    await cluster.kubectl('delete pod plain-0');

    const args = ['volume', 'move', 'plain', '--to', 'node-a', '--data-dir', cluster.dataDir];
    const interrupted = cluster.namespace.spawn(cluster.command, args, cluster.env);
    await expect
      .poll(() => existsSync(join(cluster.dataDir, 'volumes/.work/marks')), { interval: 5, timeout: 60_000 })
      .toBe(true);
    interrupted.kill('SIGKILL');
    expect(await skiff('volume list')).toContain('being moved to node node-a');
    expect(onHost(farDir, listing)).toBe(before);

    expect((await skiff('volume move --from far --to node-a')).match(/^Moved/gm)).toHaveLength(3);
    expect(stored(farDir)).toEqual([]);
    expect(onHost(cluster.dataDir, listing)).toBe(before);
    expect(before).toContain('cap_net_raw');
    await killAgent();
    await cluster.kubectl('delete node far');
    await eventually(async () => expect(await exec('plain-0', 'cat /data/file')).toBe('one\n'));
    await claim('again', '160Mi', fromSnapshot('data'));
    for (const pod of ['data', 'again']) {
      await run(pod);
      expect(await exec(pod, 'cat /data/file')).toBe('one\n');
    }
  });

  it('keeps the data of two nodes that share a directory, and reset leaves nothing', async () => {
    await skiff('node add near');
    await cluster.kubectl('delete pod data');
    expect(await skiff('volume move data --to near')).toContain('Moved');
    await run('data', 'near');
    expect(await exec('data', 'cat /data/file')).toBe('one\n');
    await skiff('reset --yes');
    expect([loopDevices(), existsSync(cluster.dataDir)]).toEqual([[], false]);
  });
});

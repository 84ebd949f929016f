// `skiff backups` with MinIO and PostgreSQL under writes. The tests build on each other.
import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { toolPath, whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImage, busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { postgresImage, postgresImageName } from '../support/hosts/workloads/postgres-image.ts';

const minio = toolPath('minio/bin/minio');
const skip = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('restic', 'rclone', 'openssl', minio);
if (skip) console.log(`the tests of the backup repository are skipped: ${skip}`);
const patience = { withinMs: 240_000 };
const REPOSITORY = 's3:https://192.168.1.1:9000/backups/site';
const SECRET_KEY = 'not-for-nodes-0123';
/** By namespace: the first node, the class of the data, and that of the WAL. */
const databases = { near: ['a', 'standard'], far: ['b', 'standard', 'standard'], image: ['b', 'sized', 'standard'] };

function statefulSet(namespace: string, [node, ...classes]: string[], container: object, annotations = {}) {
  const labels = { app: 'db' };
  const preference = { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] };
  const names = ['data', 'wal'].slice(0, classes.length);
  const spec = {
    terminationGracePeriodSeconds: 1,
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
    containers: [{ name: 'db', volumeMounts: names.map((name) => ({ name, mountPath: `/${name}` })), ...container }],
  };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '320Mi' } } };
  return JSON.stringify({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'db', namespace },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels, annotations }, spec },
      volumeClaimTemplates: names.map((name, i) => ({
        metadata: { name },
        spec: { ...claim, storageClassName: classes[i] },
      })),
    },
  });
}

const postgres = {
  image: postgresImageName,
  command: [
    'sh',
    '-ec', // With so little WAL, a copy of it from another instant lacks the data's checkpoint.
    `test -d $PGDATA || initdb --data-checksums --wal-segsize=1 $(test ! -d /wal || echo --waldir=/wal/log)
    exec postgres -c jit=off -c min_wal_size=2MB -c max_wal_size=2MB`,
  ],
};

describe.skipIf(skip)('a backup repository in S3', () => {
  let lan: Lan;
  let a: Machine;
  let b: Machine;
  let images: string[];
  let access: string;
  /** By namespace: the transactions that were committed before the last backup. */
  const committed: Record<string, number> = {};

  const inPod = (on: Machine, namespace: string, script: string) =>
    on.sh(`kubectl exec -i -n ${namespace} db-0 -- sh -e`, script);
  const query = (on: Machine, namespace: string, sql: string) => inPod(on, namespace, `psql -tAc '${sql}'`);
  const count = async (on: Machine, namespace: string) =>
    Number(await query(on, namespace, 'select count(*) from pgbench_history'));
  const loadImages = (on: Machine) => on.sh(images.map((file) => `skiff image load ${file}`).join('; '));
  const startMinio = () =>
    lan.gateway.sh(`export MINIO_ROOT_USER=skiff MINIO_ROOT_PASSWORD=${SECRET_KEY} MINIO_UPDATE=off MINIO_BROWSER=off
      setsid ${minio} server --address 192.168.1.1:9000 --certs-dir certs s3 >>minio.log 2>&1 & echo $! >minio.pid
      until curl -sf --cacert certs/public.crt https://192.168.1.1:9000/minio/health/cluster; do sleep 0.2; done`);
  /** Everything of a namespace that a restore of another must not change. */
  const bystander = () =>
    a.sh(`kubectl get -n files pod,pvc,sts,cm -o 'jsonpath={range .items[*]}{.metadata.uid} {.metadata.generation} {..restartCount};{end}'
      kubectl exec -n files db-0 -- cat /data/later`);

  /** Every transaction changes four tables by the same amount. */
  async function expectConsistent(on: Machine, namespace: string, source = namespace): Promise<void> {
    await eventually(
      async () => expect(await count(on, namespace)).toBeGreaterThanOrEqual(committed[source] ?? 0),
      patience,
    );
    const sums = [
      'abalance) from pgbench_accounts',
      'tbalance) from pgbench_tellers',
      'bbalance) from pgbench_branches',
      'delta) from pgbench_history',
    ];
    expect(await query(on, namespace, sums.map((sum) => `select sum(${sum}`).join(' union '))).toMatch(/^-?\d+$/);
    expect(await on.sh(`kubectl logs -n ${namespace} db-0`)).toContain('automatic recovery in progress');
  }

  beforeAll(async () => {
    lan = await Lan.create();
    images = [await busyboxImage(), await postgresImage(lan.gateway.dir)];
    await lan.gateway.sh(`mkdir certs s3
      openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -addext subjectAltName=IP:192.168.1.1 -keyout certs/private.key -out certs/public.crt
      printf 'AWS_ACCESS_KEY_ID=skiff\\nAWS_SECRET_ACCESS_KEY=${SECRET_KEY}\\n' >keys`);
    await startMinio();
    const { dir } = lan.gateway;
    access = `--password-file ${dir}/password --credentials-file ${dir}/keys --ca-file ${dir}/certs/public.crt`;
    [a, b] = [await lan.add('a'), await lan.add('b')];
    await a.sh(`skiff up --node-ip ${a.address} --secrets-encryption`);
    await b.join(a, 'agent');
    await Promise.all([a, b].map(loadImages));
    for (const [namespace, place] of Object.entries(databases))
      await a.sh(`kubectl create namespace ${namespace}; kubectl apply -f -`, statefulSet(namespace, place, postgres));
    const hooks = {
      'skiff.dev/backup-before': 'echo before >>/data/hooks',
      'skiff.dev/backup-after': '["sh","-c","echo after >>/data/hooks"]',
    };
    await a.sh(
      'kubectl create namespace files; kubectl create secret generic -n files token --from-literal=a=b; kubectl apply -f -',
      statefulSet('files', ['a', 'standard'], { image: busyboxImageName, command: ['sleep', '9999'] }, hooks),
    );
    for (const namespace of Object.keys(databases)) {
      await eventually(() => query(a, namespace, 'select 1'), patience);
      await inPod(a, namespace, 'pgbench -i -q; pgbench -n -c 2 -R 20 -T 1200 >/dev/null 2>&1 &');
    }
    await eventually(() => inPod(a, 'files', 'true'), patience);
  });
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') for (const machine of lan.machines) console.log(machine.logs());
  });
  afterAll(async () => {
    await lan[Symbol.asyncDispose]();
    rmSync(dirname(images[0] ?? ''), { recursive: true });
  });

  test('one command sets it up and takes a consistent backup, between the hooks', async () => {
    for (const namespace of Object.keys(databases)) committed[namespace] = await count(a, namespace);
    const said = await a.sh(`skiff backups setup ${REPOSITORY} ${access} --keep last=2`);
    expect(said).toContain('the objects and 6 volumes');
    expect(said).not.toContain('not crash consistent');
    expect(await inPod(a, 'files', 'echo live >/data/later; cat /data/hooks')).toBe('before\nafter');
    expect(await a.sh('skiff status')).toMatch(/last good backup is \w+ old/);
    expect(await a.sh('skiff backups verify')).toContain('can be restored');
    const secrets = `-e ${SECRET_KEY} -e "$(cat ${lan.gateway.dir}/password)"`;
    expect(
      await b.sh(
        `grep -rlsF -D skip ${secrets} /var/lib/skiff/{agent,logs,*.json} /run/skiff /proc/[0-9]*/environ || true`,
      ),
    ).toBe('');
    expect(await a.sh(`grep -rlF ${secrets} /var/lib/skiff/logs /var/lib/skiff/db || true`)).toBe('');
  });

  test('a lost claim comes back, and a namespace under another name on another node', async () => {
    const before = await bystander();
    expect(await a.refusal('skiff backups restore -n near --claim data-db-0')).toContain('--overwrite');
    await a.sh('kubectl scale -n near sts/db --replicas=0; kubectl delete -n near pvc/data-db-0');
    await a.sh('skiff backups restore -n near --claim data-db-0; kubectl scale -n near sts/db --replicas=1');
    await a.sh('skiff backups restore -n near --to-namespace copy --to-node b');
    await expectConsistent(a, 'near');
    await expectConsistent(a, 'copy', 'near');
    expect(
      await a.sh('kubectl get -n copy pod/db-0 -o jsonpath={.spec.nodeName}; kubectl delete namespace copy >&2'),
    ).toBe('b');
    expect(await bystander()).toBe(before);
  });

  test("a database on two volumes goes back in place, and comes back after its node's disk is lost", async () => {
    await a.sh('skiff backups restore -n far --overwrite');
    await expectConsistent(a, 'far');
    const names = await a.sh('kubectl get pvc -n far -o jsonpath={..volumeName}');
    await b.sh(`cd /var/lib/skiff/volumes; rm -rf ${names}`);
    expect(await a.sh('skiff backups restore --missing')).toContain('2 volumes');
    await expectConsistent(a, 'far');
    expect(await a.sh('skiff backups restore --missing')).toBe('No volume lacks its data.');
    await inPod(a, 'far', 'pgbench -n -c 2 -R 20 -T 1200 >/dev/null 2>&1 &');
  });

  test('a target that dies during a backup is reported, and damages nothing', async () => {
    const running = a.attempt('skiff backups run');
    await eventually(() => a.sh('pgrep -x rclone'));
    await lan.gateway.sh('kill -9 $(cat minio.pid)');
    await a.sh('kubectl get namespaces; pkill -9 -x restic || true');
    expect((await running).code).toBe(1);
    expect((await a.attempt('skiff status')).stdout).toContain('the last attempt failed');
    expect(await a.sh('kubectl get events -n kube-system')).toContain('BackupFailed');
    await startMinio();
    expect(await a.sh('skiff backups verify')).toContain('can be restored');
    const before = await count(a, 'far');
    await eventually(async () => expect(await count(a, 'far')).toBeGreaterThan(before));
  });

  test("a lost node's volumes outlast the retention, and come back on another node", async () => {
    const before = await bystander();
    expect(await a.refusal('skiff backups restore --lost-node b')).toContain('is Ready');
    await b.powerOff();
    await eventually(async () => expect(await a.sh('kubectl get node b')).toContain('NotReady'), patience);
    for (const _ of [1, 2])
      expect(await a.refusal('skiff backups run')).toMatch(/far\/data-db-0 \(its last copy is \w+ old\)/);
    expect(JSON.parse(await a.sh('skiff backups list -o json')).map(({ gaps }: { gaps: number }) => gaps)).toEqual([
      4, 4, 0,
    ]);
    const said = await a.sh('skiff backups restore --lost-node b');
    expect(said).toMatch(/Restored the data of image\/data-db-0 on node a, from \S+ \(\w+ ago\)/);
    await a.sh(/: (\S*skiff node retire .*)/.exec(said)?.[1] ?? 'false');
    for (const namespace of ['far', 'image']) await expectConsistent(a, namespace);
    expect(await bystander()).toBe(before);
  });

  test('after the loss of every machine, the repository and its password rebuild the cluster', async () => {
    for (const namespace of ['far', 'image']) {
      await inPod(a, namespace, 'pgbench -n -c 2 -R 20 -T 600 >/dev/null 2>&1 &');
      committed[namespace] = await count(a, namespace);
    }
    await a.sh('skiff backups run');
    await a.powerOff();
    const c = await lan.add('c');
    // The files of the settings are lost too.
    await lan.gateway.sh('mkdir safe; cp certs/public.crt safe; mv password keys safe');
    const safe = access.replaceAll(lan.gateway.dir, `${lan.gateway.dir}/safe`).replace('certs/', '');
    await c.sh(`skiff backups restore --all --repository ${REPOSITORY} ${safe}; skiff up --node-ip ${c.address}`);
    await loadImages(c);
    for (const namespace of Object.keys(databases)) await expectConsistent(c, namespace);
    expect(await c.sh('kubectl get secret -n files token -o jsonpath={.data.a}')).toBe(btoa('b'));
    const newest = async () => JSON.parse(await c.sh('skiff backups list -o json'))[0].id;
    const restored = await newest();
    await c.sh(`skiff up --backup-schedule '* * * * *' --backup-keep last=1`);
    await eventually(async () => expect(await newest()).not.toBe(restored), patience);
    // It could be a drill, so the original's backups stay.
    expect(await c.sh('skiff backups prune; skiff backups list -o json')).toContain(restored);
  });
});

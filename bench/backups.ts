/** `npm run bench -- backups [MEGABYTES]`: `skiff backup` beside restic alone, on the same files and disk. */
import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { Lan, type Machine } from '../test/support/hosts/machines.ts';
import { busyboxImage } from '../test/support/hosts/workloads/busybox-image.ts';
import { podManifest } from '../test/support/hosts/workloads/image-pods.ts';
import { megabytes, printTable } from './table.ts';

const files = Number(process.argv[2] ?? 5000);
if (!Number.isInteger(files) || files < 100)
  throw new Error('usage: npm run bench -- backups [MEGABYTES, at least 100]');

const VOLUME = '$(echo /var/lib/skiff/volumes/pvc-*)';
/** Files of 1 MB that cannot be compressed. It overwrites the first ones. */
const write = (count: number) => `cd ${VOLUME}
  head -c ${count * 1e6} /dev/zero | openssl enc -aes-128-ctr -pbkdf2 -k $RANDOM$RANDOM | head -c ${count * 1e6} | split -b 1000000 -a 6 -d; sync`;
const restic = (args: string) => `restic -r $T/alone -p $T/password --quiet ${args}`;
/** The highest peak of the command, the server and the agent, in bytes. */
const PEAK = `for pid in $(pgrep -f 'skiff.mj[s]|skif[f] (server|agent)'); do grep VmHWM /proc/$pid/status || true; done | sort -nk2 | tail -1 | awk '{ print $2 * 1024 }'`;

async function timed(machine: Machine, script: string): Promise<number> {
  await machine.sh('sync');
  const start = performance.now();
  await machine.sh(script);
  return (performance.now() - start) / 1000;
}

async function measure(server: Machine, node: Machine): Promise<string[][]> {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': node.name },
    terminationGracePeriodSeconds: 0,
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
  };
  const items = [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec: claim },
    podManifest('app', { volumeMounts: [{ name: 'data', mountPath: '/data' }] }, spec),
  ];
  await server.sh(
    'kubectl apply -f -; kubectl wait --for=condition=Ready pod/app --timeout=100s',
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  );
  await node.sh(`test -e password || echo password >password; ${write(files)}`);
  const stored = async () => Number.parseInt(await server.sh('du -sb repository'), 10);
  const rows: string[][] = [];
  async function compare(work: string, ours: string, alone: string): Promise<void> {
    const theirs = await timed(node, alone);
    const before = await stored();
    const peaks: number[] = [];
    const sample = () => Promise.all([server, node].map(async (one) => peaks.push(Number(await one.sh(PEAK)))));
    const timer = setInterval(() => void sample(), 2000);
    const seconds = await timed(server, ours).finally(() => clearInterval(timer));
    await sample();
    const uploaded = `${(((await stored()) - before) / files / 1e4).toFixed(1)} %`;
    const times = [seconds, theirs].map((time) => `${time.toFixed(1)} s`);
    rows.push([
      `${work}, on the ${node.name}`,
      ...times,
      (seconds / theirs).toFixed(2),
      uploaded,
      megabytes(Math.max(...peaks)),
    ]);
  }
  await compare('First backup', 'skiff backup create', `${restic('init')}; ${restic(`backup ${VOLUME}`)}`);
  await node.sh(write(files / 100));
  await compare('1 % changed', 'skiff backup create', restic(`backup ${VOLUME}`));
  await compare(
    'Restore',
    'skiff restore -n default --claim data --to-claim copy',
    `${restic('restore latest --target restored')}; sync -f restored`,
  );
  await node.sh('rm -r alone restored');
  await server.sh('kubectl delete pod/app pvc/data pvc/copy; kubectl wait --for=delete pv --all --timeout=100s');
  return rows;
}

const image = await busyboxImage();
await using lan = await Lan.create();
const [server, agent] = [await lan.add('server'), await lan.add('agent')];
await server.sh(
  `skiff up --node-ip ${server.address}; skiff backup setup repository --password-file password --schedule off --keep last=9`,
);
await agent.join(server, 'agent');
for (const machine of [server, agent]) await machine.sh(`skiff image load ${image}`);
rmSync(dirname(image), { recursive: true });
printTable([
  ['Work', 'Skiff', 'restic', 'Ratio', 'Uploaded', "Skiff's largest process"],
  ...(await measure(server, server)),
  ...(await measure(server, agent)),
]);

// The promises of README.md, by number. Each check leaves both applications running, so any subset can run in any order.
import { expect } from 'vitest';
import { postgresImageName } from '../support/hosts/workloads/postgres-image.ts';
import { type Contract, FATAL_PAUSE_SECONDS, outputOf } from './contract.ts';
import { type Application, Database, patiently } from './database.ts';

type Checks = Record<string, (contract: Contract) => Promise<void>>;

const ODD_FILES = `rm -rf odd; mkdir odd; cd odd; mkdir shared; echo text >file; ln file hard; ln -s ../nowhere soft
  chown -h 1234:5678 file soft; chmod 2750 file; chmod 1777 shared
  setfacl -m u:4321:r file; setfacl -d -m g:8765:rx shared; setfattr -n user.kind -v ledger file
  truncate -s 20M sparse; echo end >>sparse; touch -h -d 2020-02-02 *`;
const DESCRIBE_FILES = `cd odd; stat -c '%N %F %u:%g %a %h %Y' *; getfacl -n file shared; getfattr -d file; cksum file sparse
  echo "holes: $(($(stat -c %b sparse) < 20000))"`;

async function withAnnotation(application: Application, object: string, annotation: string, work: () => Promise<void>) {
  const [key = ''] = annotation.split('=');
  const old: string | undefined = JSON.parse(await application.kubectl(`get ${object} -o json`)).metadata.annotations?.[
    key
  ];
  await application.kubectl(`annotate --overwrite ${object} ${annotation}`);
  try {
    await work();
  } finally {
    await application.kubectl(`annotate --overwrite ${object} ${old ? `'${key}=${old}'` : `${key}-`}`);
  }
}

const withFailingHook = (application: Application, work: () => Promise<void>) =>
  withAnnotation(application, 'pod/db-0', 'skiff.dev/backup-before=false', work);

/** Runs `script` on the database's machine as soon as its pod is paused. */
const atPause = ({ node, shop }: Contract, script = '') =>
  node.disk.host.sh(`${shop.prelude}; await is_paused; ${script}`);

async function expectReportedAsBad(c: Contract, word: RegExp): Promise<void> {
  expect(await c.operator.refusal(c.create())).toMatch(/shop\/(data|wal)-db-0/);
  const { id, isGood } = await c.newest();
  expect(isGood).toBe(false);
  expect.soft(await c.operator.sh(`skiff backup list ${id}`)).toMatch(word);
  expect.soft(await c.status()).toContain('failed');
  expect.soft(await c.isFailingInMetrics()).toBe(true);
  const plan = await c.operator.attempt(`${c.destination.restore(id)} --namespace shop --overwrite --dry-run`);
  expect.soft(outputOf(plan)).toMatch(word);
}

/** The short form, which runs in CI. */
export const corePromises: Checks = {
  async '1: the volumes of a pod are of one instant, with all that their files have'(c) {
    const inVolumes = (script: string) =>
      c.node.disk.host.sh(`${c.shop.prelude}; for dir in data wal; do cd /proc/$pid/root/$dir; ${script}; done`);
    await inVolumes(ODD_FILES);
    const saved = await inVolumes(DESCRIBE_FILES);
    await c.shop.exec(': >/tmp/hooks');
    const backup = await c.backUp();
    expect(await c.shop.exec('cat /tmp/hooks')).toBe('before\nafter');
    await inVolumes('rm -r odd');
    await c.expectRestores(backup);
    expect(await c.shop.kubectl('logs db-0')).toContain('automatic recovery in progress');
    expect(await inVolumes(DESCRIBE_FILES)).toBe(saved);
  },

  async '6: a restore from a damaged backup changes nothing'(c) {
    const { id } = await c.anyBackup();
    await c.shop.kubectl(`patch secret token -p '{"stringData":{"value":"rotated"}}'`);
    const [before, live] = [await c.shop.fingerprint(), await c.shop.write()];
    await c.withDamage(id, c.shop, async () => {
      const said = await c.operator.refusal(`${c.destination.restore(id)} --namespace shop --overwrite`);
      expect.soft(said).toContain('shop/data-db-0');
      expect.soft(said).toContain('damaged');
      if (c.destination.access) expect.soft(await c.status()).toContain('shop/data-db-0 (damaged)');
    });
    expect(await c.shop.fingerprint()).toBe(before);
    await c.shop.expectRows(live);
  },

  async '7: --missing brings back a database that has lost one of its volumes'(c) {
    const { id, rows } = await c.anyBackup();
    const [bystander, live, [, wal]] = [await c.files.fingerprint(), await c.shop.write(), await c.shop.volumes()];
    await patiently(() => c.node.disk.host.sh(`rm -rf ${c.node.disk.path}/${wal}`));
    const missing = `${c.destination.restore(id)} --missing`;
    expect(await c.operator.sh(missing)).toContain('2 volumes');
    await c.shop.expectRows(rows, live);
    expect(await c.shop.node()).toBe(c.node.name);
    expect(await c.operator.sh(missing)).toContain('No volume lacks its data.');
    expect(await c.files.fingerprint()).toBe(bystander);
  },
};

/** For every destination. */
export const promises: Checks = {
  ...corePromises,

  async '2: a pause does not wait for the destination, and probes do not count during it'(c) {
    const [before, { disk }] = [await c.shop.fingerprint(), c.destination];
    const stall = async () => {
      // The copy on the node waits for its disk, which draws the pause out.
      await atPause(c, `fsfreeze -f ${c.node.disk.path}`);
      await disk.host.sh(`fsfreeze -f ${disk.path}`);
      try {
        await c.node.disk.host.sh(`trap 'fsfreeze -u ${c.node.disk.path}' EXIT
          ${c.shop.prelude}; sleep ${FATAL_PAUSE_SECONDS}; is_paused`);
        await c.shop.write();
      } finally {
        await disk.host.sh(`fsfreeze -u ${disk.path}`);
      }
    };
    await withAnnotation(c.shop, 'pvc/data-db-0', 'skiff.dev/backup-pause=10m', async () => {
      await Promise.all([stall(), c.backUp()]);
    });
    expect(await c.shop.fingerprint()).toBe(before);
  },

  async '2: after a kill during the pause, the pod resumes and its after-hook runs'(c) {
    const before = await c.shop.fingerprint();
    await c.shop.exec(': >/tmp/hooks');
    // With the container driver, these are the command and its part in the container.
    const kill = () => c.operator.sh(`kill -9 $(pgrep -f '^[^ ]*node .* backup [c]reate')`);
    const [result] = await Promise.all([c.operator.attempt(c.create()), atPause(c).then(kill)]);
    expect(result.code).not.toBe(0);
    await c.shop.write();
    await c.shop.expectAfterHook();
    expect(await c.shop.exec('cat /tmp/hooks')).toMatch(/^before\nafter/);
    expect(await c.shop.fingerprint()).toBe(before);
  },

  async '3: an inconsistent backup says so everywhere'(c) {
    await withAnnotation(c.shop, 'pvc/data-db-0', 'skiff.dev/backup-pause=1s', () =>
      withAnnotation(c.shop, 'pvc/wal-db-0', 'skiff.dev/backup-pause=1s', async () => {
        const stall = atPause(c, `fsfreeze -f ${c.node.disk.path}; sleep 3; fsfreeze -u ${c.node.disk.path}`);
        await Promise.all([stall, expectReportedAsBad(c, /inconsistent|not (crash )?consistent/)]);
      }),
    );
  },

  async '3: an incomplete backup says so everywhere'(c) {
    await c.backUp();
    expect(await c.isFailingInMetrics()).toBe(false);
    await withFailingHook(c.shop, () => expectReportedAsBad(c, /incomplete|partial|not (read|saved)/i));
    await c.backUp();
    expect(await c.isFailingInMetrics()).toBe(false);
  },

  async '4: worse backups do not displace the last good one'(c) {
    const create = c.create();
    await c.destination.keep(1);
    const { rows } = await c.backUp(create);
    c.forgetBackup();
    await withFailingHook(c.shop, async () => {
      for (const _ of [1, 2]) await c.operator.refusal(create);
    });
    const good = (await c.destination.list(3)).find(({ isGood }) => isGood);
    await c.expectRestores({ id: good?.id ?? 'none', rows });
    await c.destination.keep(20);
  },

  async '6: --undo brings back the objects and the data that a restore replaced'(c) {
    const backup = await c.anyBackup();
    const token = async () => atob(await c.shop.kubectl('get secret token -o jsonpath={.data.value}'));
    await c.shop.kubectl(`patch secret token -p '{"stringData":{"value":"newest"}}'`);
    const [bystander, live] = [await c.files.fingerprint(), await c.shop.write()];
    expect(await c.operator.refusal(`${c.destination.restore(backup.id)} --namespace shop`)).toContain('--overwrite');
    await c.expectRestores(backup);
    expect(await token()).not.toBe('newest');
    await c.operator.sh('skiff restore --undo');
    await c.shop.expectRows(live);
    expect(await token()).toBe('newest');
    expect(await c.files.fingerprint()).toBe(bystander);
  },

  async '6: without room to stage, the plan says so and nothing changes'(c) {
    const restore = `${c.destination.restore((await c.anyBackup()).id)} --namespace shop --overwrite`;
    const before = await c.shop.fingerprint();
    // That is enough for the database's own writes.
    await c.node.disk.fill(10_000);
    try {
      expect.soft(outputOf(await c.operator.attempt(`${restore} --dry-run`))).toMatch(/\b(room|space)\b/);
      expect(await c.operator.refusal(restore)).toMatch(/\b(room|space)\b/);
    } finally {
      await c.node.disk.makeRoom();
    }
    expect(await c.shop.fingerprint()).toBe(before);
  },

  async '7: a damaged volume costs a whole cluster only that volume'(c) {
    const { id, rows } = await c.anyBackup();
    const [live, sum, [volume]] = [
      await c.shop.write(),
      await c.files.exec('md5sum /data/ballast'),
      await c.files.volumes(),
    ];
    const { disk } = c.site.server;
    await c.withDamage(id, c.files, async () => {
      await c.operator.sh('skiff down');
      await disk.host.sh(`rm -r ${disk.path}/${volume}`);
      const result = await c.operator.attempt(`${c.destination.restore(id)} --all --overwrite`);
      await c.operator.sh('skiff up');
      expect.soft(result).toMatchObject({ code: 1, stderr: expect.stringContaining('files/data-db-0') });
    });
    await c.shop.expectRows(rows, live);
    if (c.destination.access) expect.soft(await c.status()).toContain('a damaged copy of files/data-db-0');
    await c.operator.sh(`${c.destination.restore(id)} --missing`);
    expect(await patiently(() => c.files.exec('md5sum /data/ballast'))).toBe(sum);
  },

  async '8: a copy starts no Job or CronJob, and its plan names references to the original'(c) {
    await c.shop.kubectl('create service clusterip db --tcp=5432');
    await c.shop.kubectl('create configmap client --from-literal=url=postgres://db.shop:5432');
    await c.shop.kubectl(`create cronjob billing --image=${postgresImageName} --schedule=@yearly -- sleep 1`);
    await c.shop.kubectl(
      `create job migration --image=${postgresImageName} -- sh -c 'trap exit TERM; sleep 1d & wait'`,
    );
    const { id, rows } = await c.backUp();
    const [before, copy] = [await c.shop.fingerprint(), new Database(c.operator, 'copy')];
    const restore = `${c.destination.restore(id)} --namespace shop --to-namespace copy --to-node ${c.site.server.name}`;
    expect(await c.operator.sh(`${restore} --dry-run`)).toMatch(/^Note:.*ConfigMap.*client/m);
    await c.operator.sh(restore);
    await copy.expectRows(rows);
    expect(await copy.node()).toBe(c.site.server.name);
    expect(await copy.kubectl('get cronjob,job -o jsonpath={..suspend}')).toBe('true true');
    expect(await copy.kubectl('get pods -o name')).toBe('pod/db-0');
    expect(await c.shop.fingerprint()).toBe(before);
    await c.operator.sh('kubectl delete namespace copy; kubectl delete -n shop job/migration');
    await patiently(async () => expect(await c.operator.sh('kubectl get pv')).not.toContain('copy/'));
  },

  async '5: verify reports damage, and the next backup does not inherit it'(c) {
    const { id } = await c.anyBackup();
    await c.withDamage(id, c.files, async () => {
      expect(await c.operator.refusal(`skiff backup verify ${id}`)).toContain('files/data-db-0');
      expect(await c.operator.sh(`skiff backup verify ${(await c.backUp()).id}`)).toContain('can be restored');
    });
  },
};

/** Runs `work` while a backup is due every minute. */
async function withSchedule({ operator }: Contract, work: () => Promise<void>): Promise<void> {
  await operator.sh(`skiff backup setup --schedule '* * * * *'`);
  try {
    await work();
  } finally {
    await operator.sh('skiff backup setup --schedule @yearly');
  }
}

/** For a repository. The first check needs one that has not been verified yet. */
export const schedulePromises: Checks = {
  async '4 and 5: the schedule finds damage and heals it, and manual backups do not displace its own'(c) {
    const { id } = await c.anyBackup();
    await c.withDamage(id, c.files, () =>
      withSchedule(c, async () => {
        const event = (reason: string) =>
          c.operator.sh(
            `until kubectl events -n kube-system | tail -n 1 | grep ${reason}; do ((SECONDS < 420)); sleep 2; done`,
          );
        expect(await event('BackupFailed')).toMatch(/files\/data-db-0.*damaged|damaged.*files\/data-db-0/);
        expect(await c.isFailingInMetrics()).toBe(true);
        await event('BackupSucceeded');
        expect(await c.operator.sh('skiff backup verify')).toContain('can be restored');
      }),
    );
    expect(await c.status()).toMatch(/last good backup is \w+ old/);
    expect(await c.status()).toMatch(/read back|readable|verified/);
    const scheduled = await c.newest();
    await c.destination.keep(1);
    const manual = await c.backUp();
    expect((await c.destination.list()).map(({ id }) => id)).toEqual([manual.id, scheduled.id]);
    await c.destination.keep(20);
  },

  async '5: status names the volumes that have lost their protection'(c) {
    await c.anyBackup();
    // An older configuration file does the same. Only "--schedule off" ends a schedule without a warning.
    const settings = ['repository', 'password-file', 'credentials-file', 'ca-file', 'schedule', 'keep'];
    await c.operator.sh(`skiff up ${settings.map((name) => `--server-flag=backup-${name}=`).join(' ')}`);
    try {
      await patiently(async () => expect(await c.status()).toMatch(/Not protected: .*files\/data-db-0/));
    } finally {
      const repository = c.destination.access.replace('--repository ', '');
      await c.operator.sh(`skiff backup setup ${repository} --schedule @yearly --keep last=20`);
    }
  },
};

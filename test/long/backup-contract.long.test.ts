// The promises of ../backups/README.md, over variants that cover both destinations, classes and stores, an agent and the driver.
import { describe, expect, test } from 'vitest';
import { useContract, type Variant, whyNoContract } from '../backups/contract.ts';
import { Database, patiently } from '../backups/database.ts';
import {
  directoryRepository,
  fileDestination,
  minio,
  S3_SECRET_KEY,
  s3Repository,
  scheduledFiles,
  startMinio,
} from '../backups/destination.ts';
import { corePromises, promises, schedulePromises } from '../backups/promises.ts';
import { NativeSite, type Site, startDriverSite } from '../backups/site.ts';
import { eventually } from '../support/eventually.ts';
import { unmet, whyNoPodman, whyNoProgram } from '../support/hosts/requirements.ts';

function keeps<S extends Site>(checks: typeof promises, variant: Variant<S>) {
  const contract = useContract(variant);
  for (const [title, check] of Object.entries(checks)) test(title, () => check(contract()));
  return contract;
}

describe.skipIf(unmet(whyNoContract(), whyNoProgram('etcd')))('files, etcd, an agent', () => {
  const site = () => NativeSite.start({ hasAgent: true, flags: '--ha' });
  keeps(promises, { site, destination: scheduledFiles, classes: ['standard', 'standard'] });
});

describe.skipIf(unmet(whyNoContract(), whyNoPodman()))('the container driver', () => {
  describe('with a directory', () => {
    keeps(
      { ...schedulePromises, ...promises },
      { site: startDriverSite, destination: directoryRepository, classes: ['standard', 'standard'] },
    );
  });
  describe('with files', () => {
    const checks = Object.entries(promises).filter(
      ([title]) => title in corePromises || /^(3: an incomplete|4:)/.test(title),
    );
    keeps(Object.fromEntries(checks), {
      site: startDriverSite,
      destination: fileDestination,
      classes: ['sized', 'sized'],
    });
  });
});

describe.skipIf(unmet(whyNoContract(), whyNoProgram('rclone', 'openssl', minio)))(
  'S3, encrypted Secrets, an agent',
  () => {
    const site = () => NativeSite.start({ hasAgent: true, flags: '--secrets-encryption' });
    const contract = keeps(promises, { site, destination: s3Repository, classes: ['sized', 'standard'] });

    test('the agent, the logs and the store have neither the password nor the keys', async () => {
      const { site, node, operator } = contract();
      await contract().anyBackup();
      const grep = `grep -rlsF -D skip -e ${S3_SECRET_KEY} -e "$(cat ${site.lan.gateway.dir}/access/password)"`;
      expect(
        await node.disk.host.sh(`${grep} /var/lib/skiff/{agent,logs,*.json} /run/skiff /proc/[0-9]*/environ || true`),
      ).toBe('');
      expect(await operator.sh(`${grep} /var/lib/skiff/logs /var/lib/skiff/db || true`)).toBe('');
    });

    test('a claim that was expanded after the backup keeps its size', async () => {
      const [{ shop }, backup] = [contract(), await contract().anyBackup()];
      await shop.kubectl(`patch pvc data-db-0 -p '{"spec":{"resources":{"requests":{"storage":"128Mi"}}}}'`);
      await patiently(async () => expect(await shop.kubectl('get pv')).toContain('128Mi'));
      await contract().expectRestores(backup);
      expect(Number(await shop.exec(`df -m /data | awk 'END { print $2 }'`))).toBeGreaterThan(100);
    });

    test('setup takes a backup, from which a deleted claim comes back', async () => {
      const { operator, files, shop, destination } = contract();
      const setUp = `skiff backup setup ${destination.access.replace('--repository', '')} --keep last=2`;
      expect(await operator.sh(setUp)).toContain('the objects and 3 volumes');
      const [bystander, sum] = [await shop.fingerprint(), await files.exec('md5sum /data/ballast')];
      const restore = 'skiff restore -n files --claim data-db-0';
      expect(await operator.refusal(restore)).toContain('--overwrite');
      await operator.sh(`kubectl scale -n files sts/db --replicas=0; kubectl delete -n files pvc/data-db-0
      ${restore}; kubectl scale -n files sts/db --replicas=1`);
      expect(await patiently(() => files.exec('md5sum /data/ballast'))).toBe(sum);
      expect(await shop.fingerprint()).toBe(bystander);
    });

    test('a target that dies during a backup is reported, and damages nothing', async () => {
      const { site, operator, shop } = contract();
      const running = operator.attempt('skiff backup create');
      await eventually(() => operator.sh('pgrep -x rclone'));
      await site.lan.gateway.sh('kill -9 $(cat minio.pid)');
      // restic would retry for minutes.
      await operator.sh('kubectl get namespaces; kill -9 $(pgrep -x restic) || true');
      expect((await running).code).toBe(1);
      expect(await contract().status()).toContain('the last attempt failed');
      expect(await operator.sh('kubectl get events -n kube-system')).toContain('BackupFailed');
      await startMinio(site);
      expect(await operator.sh('skiff backup verify')).toContain('can be restored');
      await shop.write();
    });

    // The last two lose machines for good, and use the spellings of 0.3.0.
    test("a lost node's volumes outlast the retention, and come back on another node", async () => {
      const { site, operator, files, shop, destination } = contract();
      const [{ rows }, bystander] = [await contract().backUp(), await files.fingerprint()];
      expect(await operator.refusal('skiff backups restore --lost-node b')).toContain('is Ready');
      await site.agent?.machine.powerOff();
      await operator.sh('kubectl wait --for=condition=Ready=Unknown node/b --timeout=240s');
      for (const _ of [1, 2])
        expect(await operator.refusal('skiff backups run')).toMatch(/shop\/data-db-0 \(its last copy is \w+ old\)/);
      expect((await destination.list(3)).map(({ isGood }) => isGood)).toEqual([false, false, true]);
      const listed = JSON.parse(await operator.sh('skiff backups list -o json'));
      expect(listed.slice(0, 3)).toMatchObject([{ gaps: 2 }, { gaps: 2 }, { gaps: 0 }]);
      const said = await operator.sh('skiff backups restore --lost-node b');
      expect(said).toMatch(/Restored the data of shop\/data-db-0 on node a, from \S+ \(\w+ ago\)/);
      await operator.sh(/: (\S*skiff node retire .*)/.exec(said)?.[1] ?? 'false');
      await shop.expectRows(rows);
      expect(await files.fingerprint()).toBe(bystander);
    });

    test("4: the repository and its password rebuild the cluster, which deletes none of the original's backups", async () => {
      const { site, operator, destination } = contract();
      const { id, rows } = await contract().backUp();
      await operator.powerOff();
      const c = await site.lan.add('c');
      // The files of the settings are lost too.
      await site.lan.gateway.sh('mv access safe');
      await c.sh(`skiff backups restore --all ${destination.access.replaceAll('/access/', '/safe/')}
      skiff up --node-ip ${c.address}; skiff image load ${site.image}`);
      await new Database(c, 'shop').expectRows(rows);
      expect(await c.sh('kubectl get secret -n files token -o jsonpath={.data.value}')).toBe(btoa('saved'));
      await c.sh(`skiff up --backup-schedule '* * * * *' --backup-keep last=1`);
      await patiently(async () =>
        expect(JSON.parse(await c.sh('sleep 5; skiff backups list -o json'))[0].id).not.toBe(id),
      );
      expect(await c.sh('skiff backups prune; skiff backups list -o json')).toContain(id);
    });
  },
);

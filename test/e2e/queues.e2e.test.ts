import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { QUEUE_LABEL } from '../../src/addons/queues/api/names.ts';
import { cohorts } from '../../src/addons/queues/api/resources.ts';
import { namespaces, startCluster } from '../../src/testing/cluster/index.ts';
import { workload } from '../support/federation.ts';
import {
  accessibilityViolations,
  DashboardProcess,
  launchChromium,
} from '../support/hosts/programs/dashboard-browser.ts';
import { kubectlProgram, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { quotaOf, Team } from '../support/queues.ts';

const reason = whyNoProgram('chromium');

const program = join(import.meta.dirname, '../../dist/skiff.mjs');

test.skipIf(reason !== undefined)(
  'skiff explain and the dashboard show pending workloads and quota usage',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'skiff-queues-'));
    const cluster = await startCluster({ https: true, addons: ['queues'] });
    const { client } = cluster;
    const kubeconfig = join(dir, 'kubeconfig');
    writeFileSync(kubeconfig, cluster.https?.kubeconfig ?? '');
    const dashboard = new DashboardProcess(
      spawn(process.execPath, [program, 'dashboard', '--no-open', '--kubeconfig', kubeconfig]),
    );
    const browser = await launchChromium();
    onTestFinished(async () => {
      await Promise.all([browser.close(), dashboard.stop()]);
      await cluster.stop();
      rmSync(dir, { recursive: true });
    });

    await client.resource(cohorts).create('', {
      metadata: { name: 'research' },
      spec: { parentName: 'company', fairSharing: { weight: 2 }, resourceGroups: quotaOf({ cpu: '2', memory: '4Gi' }) },
    });
    const team = async (name: string, spec: object) => {
      await client.resource(namespaces).create('', { metadata: { name } });
      return new Team(client, name).setUp({ cpu: '2', memory: '4Gi' }, spec);
    };
    const vision = await team('vision', { cohortName: 'research' });
    await team('speech', { cohortName: 'research', stopPolicy: 'Hold' });
    const web = await team('web', { cohortName: 'company' });
    await web.submit('build', { cpu: '1', memory: '1Gi' });
    await vision.submit('train', { cpu: '3', memory: '1Gi' }, { pods: 2 });
    await vision.submit('evaluate', { cpu: '2', memory: '1Gi' });
    await vision.createPod('notebook', { cpu: '2' });
    await expect.poll(() => vision.queueStatus(), { timeout: 30_000 }).toMatchObject({ pendingWorkloads: 2 });

    const explain = async (...args: string[]) =>
      (
        await promisify(execFile)(process.execPath, [
          program,
          'explain',
          ...args,
          '-n',
          'vision',
          '--kubeconfig',
          kubeconfig,
        ])
      ).stdout;
    const [job, pod] = await Promise.all([explain('job', 'evaluate'), explain('notebook')]);
    expect(job).toContain('insufficient cpu quota in flavor default of Cohort company (2 requested, 1 available)');
    expect(job).toMatch(/^vision +1 +50% +1 +2 +cpu 6\/2, memory 2Gi\/4Gi$/m);
    expect(pod).toMatch(/^Pod vision\/notebook is number 2 of 2 .*\nvision +job\/evaluate .*older\n/s);

    const { page, errors } = await dashboard.signIn(browser);
    await page.getByRole('link', { name: 'Queues', exact: true }).click();
    const rows = async () =>
      (await page.getByRole('row').allInnerTexts()).slice(1).map((row) => row.replace(/\s+/g, ' ').trim());
    await expect
      .poll(rows, { timeout: 30_000 })
      .toEqual([
        'company cohort cpu 7 of 8 memory 3Gi of 16Gi 2 2',
        'research cohort 2 0% cpu 6 of 6 memory 2Gi of 12Gi 1 2',
        'speech 1 0% cpu 0 of 2 memory 0 of 4Gi 0 0 Inactive its stopPolicy is Hold',
        'vision 1 50% cpu 6 of 2 memory 2Gi of 4Gi 1 2 Active',
        'web 1 0% cpu 1 of 2 memory 1Gi of 4Gi 1 0 Active',
      ]);
    expect([...errors, ...(await accessibilityViolations(page))]).toEqual([]);
  },
);

test.skipIf(whyNoKubectl() !== undefined)(
  'a queue label on another kind causes a warning, unless its owner can be queued',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'skiff-queues-'));
    const cluster = await startCluster({ https: true, addons: ['queues'] });
    onTestFinished(async () => {
      await cluster.stop();
      rmSync(dir, { recursive: true });
    });
    const env = { HOME: dir, KUBECONFIG: join(dir, 'kubeconfig') };
    writeFileSync(env.KUBECONFIG, cluster.https?.kubeconfig ?? '');
    const warnings = async (owner?: { apiVersion: string; kind: string }) => {
      const ownerReferences = owner && [{ ...owner, name: 'web', uid: '1', controller: true }];
      const metadata = { name: 'web', labels: { [QUEUE_LABEL]: 'queue' }, ownerReferences };
      const run = promisify(execFile)(kubectlProgram, ['create', '--dry-run=server', '--validate=false', '-f', '-'], {
        env,
      });
      run.child.stdin?.end(
        JSON.stringify({ apiVersion: 'apps/v1', kind: 'ReplicaSet', ...workload('web', 1), metadata }),
      );
      return (await run).stderr;
    };

    expect(await warnings()).toContain('does not queue a ReplicaSet');
    expect(await warnings({ apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' })).toContain(
      'does not queue a ReplicaSet',
    );
    expect(await warnings({ apiVersion: 'apps/v1', kind: 'Deployment' })).toBe('');
  },
);

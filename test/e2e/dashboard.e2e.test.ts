import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pods, startCluster } from '../../src/testing/cluster/index.ts';
import { scratchDirectory } from '../support/backup-fixture.ts';
import { DashboardProcess, launchChromium } from '../support/hosts/programs/dashboard-browser.ts';
import { unmet, whyNoProgram } from '../support/hosts/requirements.ts';
import { podDraft } from '../support/pods.ts';

const program = join(import.meta.dirname, '../../dist/skiff.mjs');

test.skipIf(unmet(whyNoProgram('chromium')))('the overview and the map show a running pod', async () => {
  const cluster = await startCluster({ https: true });
  onTestFinished(() => cluster.stop());
  await cluster.client.resource(pods).create('default', podDraft('web'));
  const kubeconfig = join(scratchDirectory(), 'kubeconfig');
  writeFileSync(kubeconfig, cluster.https?.kubeconfig ?? '');
  const dashboard = new DashboardProcess(
    spawn(process.execPath, [program, 'dashboard', '--no-open', '--kubeconfig', kubeconfig]),
  );
  onTestFinished(async () => void (await dashboard.stop()));
  const browser = await launchChromium();
  onTestFinished(() => browser.close());

  const { page, errors } = await dashboard.signIn(browser);
  await page.locator('.card', { hasText: 'Busiest pods' }).getByRole('link', { name: 'web' }).waitFor();

  await page.getByRole('link', { name: 'Map', exact: true }).click();
  await page.locator('.map-box', { hasText: 'web' }).waitFor();
  const columns = await Promise.all((await page.locator('.map-head span').all()).map((one) => one.boundingBox()));
  const edges = columns.flatMap((box) => (box ? [box.x, box.x + box.width] : []));
  expect(edges).toHaveLength(10);
  expect(edges, 'no column overlaps the next').toEqual(edges.toSorted((a, b) => a - b));
  expect(errors).toEqual([]);
});

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Helm } from '../../src/kube/helm/helm.ts';
import { chartArchive } from '../support/charts.ts';
import { eventually } from '../support/eventually.ts';
import { type ChartServers, startChartServers } from '../support/hosts/programs/chart-servers.ts';
import {
  accessibilityViolations,
  click,
  DashboardProcess,
  launchChromium,
  see,
  type Tab,
  typeManifest,
} from '../support/hosts/programs/dashboard-browser.ts';
import { installTarball, packCurrentBuild, pathWithNode } from '../support/hosts/programs/package.ts';
import { password, startRegistry, type TestRegistry, username } from '../support/hosts/programs/registry.ts';
import { toolPath, unmet, whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { packageScenarios } from './package-scenarios.ts';

const reason =
  whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('helm', 'docker-registry', 'skopeo', 'curl', 'chromium');
if (reason) console.log(`the long tests of packages are skipped: ${reason}`);

const helm3 = toolPath('helm3');
const lacksHelm3 = unmet(whyNoProgram(join(helm3, 'bin/helm')));

async function useHelm3({ env, namespace }: SkiffCluster) {
  env.PATH = [join(helm3, 'bin'), pathWithNode].join(delimiter);
  expect((await namespace.run('helm', ['version', '--short'], { env })).stdout).toMatch(/^v3\./);
}

describe.skipIf(reason !== undefined || lacksHelm3)('the installed package with Helm 3', () => {
  packageScenarios('helm3', async (cluster) => {
    cluster.command = await installTarball(await packCurrentBuild(cluster.home), join(cluster.home, 'project'));
    await useHelm3(cluster);
  });
});

describe.skipIf(reason !== undefined || lacksHelm3).each([4, 3])('HelmCharts at start-up with Helm %i', (major) => {
  let cluster: SkiffCluster;
  const registries: TestRegistry[] = [];

  afterAll(async () => {
    for (const registry of registries) await registry.stop();
    await cluster?.remove();
  });

  it('reach registries in each way, fail alone, and are not upgraded by a restart', async () => {
    cluster = await SkiffCluster.create(`charts${major}`);
    const { namespace, env, home } = cluster;
    if (major === 3) await useHelm3(cluster);
    const [secure, plain] = await Promise.all([
      startRegistry(namespace),
      startRegistry(namespace, { port: 5080, plainHttp: true }),
    ]);
    registries.push(secure, plain);
    const archive = join(home, 'empty.tgz');
    writeFileSync(archive, await chartArchive('empty', '1.0.0', {}));
    const login = [`--ca-file=${secure.caFile}`, `--username=${username}`, `--password=${password}`];
    for (const target of [
      [`oci://${secure.host}`, ...login],
      [`oci://${plain.host}`, '--plain-http'],
    ])
      expect(await namespace.run('helm', ['push', archive, ...target], { env })).toMatchObject({ code: 0 });

    const secured = { chart: `oci://${secure.host}/empty`, authSecret: { name: 'login' } };
    const greedy = await chartArchive('greedy', '1.0.0', { 'templates/a.yaml': '{{ repeat 3000000000 "#" | len }}' });
    const specs = {
      ca: { ...secured, repoCAConfigMap: { name: 'ca' } },
      greedy: { chartContent: greedy.toString('base64') },
      plain: { repo: `oci://${plain.host}`, chart: 'empty', plainHTTP: true },
      unverified: { ...secured, insecureSkipTLSVerify: true },
      untrusted: secured,
    };
    const items = [
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, stringData: { username, password } },
      {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'ca' },
        data: { ca: readFileSync(secure.caFile, 'utf8') },
      },
      ...Object.entries(specs).map(([name, spec]) => ({
        apiVersion: 'helm.cattle.io/v1',
        kind: 'HelmChart',
        metadata: { name },
        spec: { ...spec, backOffLimit: 0 },
      })),
    ];
    mkdirSync(join(home, 'deploy'));
    writeFileSync(join(home, 'deploy/charts.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await cluster.up('--manifests-dir', join(home, 'deploy'));
    const path = '{range .items[*]}{.metadata.name}: {.status.conditions[?(@.type=="Deployed")].message}{"\\n"}{end}';
    const states = async () =>
      (await cluster.kubectl(['get', 'helmcharts', '-o', `jsonpath=${path}`])).trim().split('\n');
    const expected = [
      /^ca: Revision 1 is deployed/,
      /^greedy: .*out of memory/,
      /^plain: Revision 1 is deployed/,
      /^untrusted: .*certificate/,
      /^unverified: Revision 1 is deployed/,
    ].map((pattern) => expect.stringMatching(pattern));
    await eventually(async () => expect(await states()).toEqual(expected));

    await cluster.skiff('down', '--timeout=5s');
    await cluster.up();
    await eventually(async () => expect((await cluster.skiff('status')).stdout).toMatch(/✓ manifests +1 file applied/));
    await eventually(async () =>
      expect((await cluster.skiff('logs', 'server')).stdout.match(/HelmChart failed/g)?.length).toBeGreaterThanOrEqual(
        4,
      ),
    );
    expect(await states()).toEqual(expected);

    const skiff = (...args: string[]) => namespace.run(cluster.command, ['package', ...args], { env });
    expect((await skiff('repo', 'add', 'plain', `oci://${plain.host}`)).stderr).toContain('--plain-http');
    await skiff('repo', 'add', 'plain', `oci://${plain.host}`, '--plain-http');
    expect((await skiff('search', 'plain/')).stdout).toMatch(/^plain\/empty +1\.0\.0/m);
  });
});

// The steps build on each other. With SCREENSHOTS=DIR, each leaves pictures there.
describe.skipIf(reason !== undefined)('the catalogue in Chromium', () => {
  let cluster: SkiffCluster;
  let servers: ChartServers;
  let browser: Browser;
  let dashboard: DashboardProcess;
  let tab: Tab;
  let page: Page;
  const requests: string[] = [];
  const follow = (name: string | RegExp) => page.getByRole('link', { name, exact: true }).first().click();
  const serves = (text: string) =>
    eventually(async () => expect(await cluster.fetch('http://127.0.0.1:30080/')).toBe(`${text}\n`));
  async function inspect(name: string) {
    expect(await accessibilityViolations(page)).toEqual([]);
    if (!process.env.SCREENSHOTS) return;
    mkdirSync(process.env.SCREENSHOTS, { recursive: true });
    await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}.png`) });
  }
  async function enter(label: string, text: string) {
    await page.getByLabel(label, { exact: true }).fill(text);
    await page.keyboard.press('Tab');
  }

  beforeAll(async () => {
    cluster = await SkiffCluster.create('catalogue');
    [servers, browser] = await Promise.all([
      startChartServers(cluster),
      launchChromium(cluster.namespace),
      cluster.up(),
    ]);
    const { caFile } = servers.registry;
    const env = { ...cluster.env, SSL_CERT_FILE: caFile, NODE_EXTRA_CA_CERTS: caFile };
    dashboard = new DashboardProcess(cluster.namespace.spawn(cluster.command, ['dashboard', '--no-open'], env));
    tab = await dashboard.signIn(browser);
    page = tab.page.on('request', (request) => requests.push(request.url()));
  });

  afterEach(() => {
    expect(tab.errors).toEqual([]);
    expect(requests.filter((url) => !url.startsWith('http://127.0.0.1:'))).toEqual([]);
  });

  afterAll(async () => {
    await browser?.close();
    await dashboard?.stop();
    await servers?.stop();
    await cluster?.remove();
  });

  it('adds a repository and a registry to the default index', async () => {
    await follow('Packages');
    await see(page, 'cloudnative-pg');
    await follow('Repositories');
    await enter('Name', 'site');
    await enter('URL', servers.repository);
    await click(page, 'Add');
    await see(page, 'Added site');
    await enter('Name', 'oci');
    await enter('URL', `oci://${servers.registry.host}/charts`);
    await enter('User name (optional)', username);
    await enter('Password (optional)', password);
    await click(page, 'Add');
    await page.getByRole('button', { name: 'Remove oci' }).waitFor();
    await inspect('repositories');
    await follow('Catalogue');
    await see(page, 'oci/web');
    await inspect('catalogue');
  });

  it('shows a README without its HTML, images and unsafe links', async () => {
    await page.getByRole('searchbox').fill('site');
    await follow(/^site\/web/);
    await see(page, 'A small web server & its volume.');
    const readme = page.locator('.markdown');
    expect(await readme.locator('script, img').count()).toBe(0);
    expect(await readme.locator('a').evaluateAll((links) => links.map((link) => link.getAttribute('href')))).toEqual([
      'https://example.com/manual',
    ]);
    expect(await readme.getByRole('cell').allInnerTexts()).toEqual(['replicas', '1']);
    await inspect('chart');
  });

  it('checks the values, shows the diff and installs', async () => {
    await follow('Install');
    await enter('Version', '1.0.0');
    await enter('Namespace', 'shop');
    await see(page, 'web 1.0.0, from');
    await typeManifest(page, 'greeting: hi\nreplicas: 0');
    await see(page, /^Line 2: replicas: /);
    await see(page, 'Number of web servers.');
    expect(await page.getByRole('button', { name: 'Review changes' }).isDisabled()).toBe(true);
    await inspect('values');
    await typeManifest(page, 'greeting: hi');
    await see(page, "The values match the chart's schema.");
    await click(page, 'Review changes');
    await see(page, 'Deployment web');
    expect(await page.getByRole('dialog').textContent()).not.toContain('first-password');
    await click(page, 'Install');
    await see(page, 'Open port 30080');
    await serves('hi 1.0.0');
  });

  it('upgrades from the registry', async () => {
    await follow('Upgrade');
    await see(page, 'web 1.0.0, from http://');
    await enter('Chart', 'oci/web');
    await enter('Version', '');
    await see(page, 'web 2.0.0, from oci://');
    await click(page, 'Review changes');
    await see(page, /^\+ +value: hi 2\.0\.0/);
    await inspect('diff');
    await click(page, 'Upgrade');
    await see(page, 'web-2.0.0 in the namespace shop');
    await serves('hi 2.0.0');
  });

  it('shows why an upgrade fails, and rolls it back', async () => {
    await follow('Upgrade');
    await enter('Timeout', '15s');
    await typeManifest(page, 'image: absent\npersistence: {enabled: false}');
    await click(page, 'Review changes');
    await see(page, 'No longer in the chart; will be kept');
    await click(page, 'Upgrade');
    await see(page, /ErrImageNeverPull/);
    await inspect('progress');
    await see(page, 'Upgrade failed');
    await serves('hi 2.0.0');
    await follow('Show the release');
    await page.getByRole('button', { name: 'Roll back to revision 2' }).waitFor();
    await see(page, /ErrImageNeverPull/);
    await inspect('release');
    await click(page, 'Roll back to revision 2');
    await click(page, 'Roll back');
    await see(page, 'Rollback to 2');
    expect(await cluster.fetch('http://127.0.0.1:30080/data/starts')).toBe('hi 1.0.0\nhi 2.0.0\n');
  });

  it('offers to overwrite what kubectl scale has changed', async () => {
    const hasConflicts = (await Helm.find({ env: process.env })).major > 3;
    const scale = () => cluster.kubectl(['scale', 'deployment', 'web', '-n', 'shop', '--replicas=2']);
    await scale();
    await follow('Upgrade');
    await see(page, 'web 2.0.0, from oci://');
    await typeManifest(page, 'greeting: again');
    await click(page, 'Review changes');
    await see(page, /^\+ +value: again 2\.0\.0/);
    await click(page, 'Upgrade');
    if (hasConflicts) await click(page, 'Overwrite and retry');
    await see(page, 'web-2.0.0 in the namespace shop');
    await serves('again 2.0.0');
    await scale();
    await click(page, 'Roll back to revision 4');
    await click(page, 'Roll back');
    if (hasConflicts) await click(page, 'Overwrite and retry');
    await see(page, 'Rollback to 4');
    await serves('hi 2.0.0');
  });

  it('lists the release, and removes it after naming its volume', async () => {
    await follow(/Installed$/);
    await see(page, 'web-2.0.0');
    await inspect('installed');
    await follow('web');
    await click(page, 'Remove');
    await see(page, 'This deletes the data of PersistentVolumeClaim/web.');
    await click(page, 'Remove');
    await see(page, 'No releases');
    expect(await cluster.kubectl(['get', 'deployments,pvc,secrets', '-n', 'shop', '-o', 'name'])).toBe('');
  });
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page, Route } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { jsonParse } from '../../src/lib/json-parse.ts';
import { eventually } from '../support/eventually.ts';
import {
  accessibilityViolations,
  click,
  DashboardProcess,
  launchChromium,
  see,
  type Tab,
} from '../support/hosts/programs/dashboard-browser.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

/** Serves the pod's name, 20 MB of random bytes with their checksum, and the Cookie and Referer that it gets. */
const SERVER = `mkdir -p /tmp/w/cgi-bin; cd /tmp/w; hostname >index.html; head -c 20000000 /dev/urandom >big; md5sum <big >sum
printf '#!/bin/sh\\necho; echo "cookie=[$HTTP_COOKIE] referer=[$HTTP_REFERER]"' >cgi-bin/h; chmod +x cgi-bin/h; exec httpd -f -p 8080`;

const podSpec = (script: string, container: object = {}) => ({
  terminationGracePeriodSeconds: 0,
  containers: [{ name: 'main', image: busyboxImageName, command: ['sh', '-c', script], ...container }],
});
const deployment = (name: string, namespace: string, spec: object = {}) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, namespace },
  spec: {
    replicas: 0,
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name } },
      spec: podSpec(SERVER, {
        ports: [{ name: 'http', containerPort: 8080 }],
        readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
      }),
    },
    ...spec,
  },
});
const cronJob = (name: string) => ({
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name },
  spec: {
    schedule: '0 0 29 2 *',
    concurrencyPolicy: 'Forbid',
    jobTemplate: { spec: { template: { spec: { ...podSpec('echo report done'), restartPolicy: 'Never' } } } },
  },
});
const core = (kind: string, name: string, namespace?: string, rest: object = {}) => ({
  apiVersion: 'v1',
  kind,
  metadata: { name, namespace },
  ...rest,
});

export function dashboardActionsSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;
  let browser: Browser;
  let dashboard: DashboardProcess;
  let tab: Tab;
  let page: Page;
  const open = (path: string) => page.goto(`${tab.home}/${path}`);
  const until = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 40_000 });
  const checkbox = (name: string) => page.getByRole('checkbox', { name: `Select ${name}`, exact: true });
  const named = () => page.getByRole('group', { name: 'Objects' }).getByRole('listitem').allInnerTexts();
  const closed = () => page.getByRole('dialog').waitFor({ state: 'detached' });
  const startDashboard = (env = cluster.env) =>
    new DashboardProcess(cluster.namespace.spawn(cluster.command, ['dashboard', '--no-open'], env));

  async function startDashboardAs(serviceAccount: string): Promise<DashboardProcess> {
    const config = jsonParse(await cluster.kubectl('config view --raw --minify --flatten -o json'));
    config.users[0].user = { token: (await cluster.kubectl(`create token ${serviceAccount}`)).trim() };
    const KUBECONFIG = join(cluster.home, serviceAccount);
    writeFileSync(KUBECONFIG, JSON.stringify(config));
    return startDashboard({ ...cluster.env, KUBECONFIG });
  }

  /** Checks accessibility. With $SCREENSHOTS, also saves the page there in light, dark and narrow. */
  async function inspect(name: string): Promise<void> {
    expect(await accessibilityViolations(page)).toEqual([]);
    const directory = process.env.SCREENSHOTS;
    if (!directory) return;
    for (const [colorScheme, width] of [
      ['dark', 1360],
      ['light', 390],
      ['light', 1360],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 860 });
      await page.screenshot({ path: join(directory, `${name}-${colorScheme}-${width}.png`), animations: 'disabled' });
    }
  }

  async function confirm(action: string): Promise<void> {
    await click(page, action);
    await page.getByRole('dialog').getByRole('button', { name: action, exact: true }).click();
  }

  beforeAll(async () => {
    cluster = await borrow();
    browser = await launchChromium(cluster.namespace);
    const securityContext = {
      runAsNonRoot: true,
      runAsUser: 1234,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    };
    await cluster.kubectl('create namespace locked');
    await cluster.kubectl('label namespace locked pod-security.kubernetes.io/enforce=restricted');
    await cluster.kubectl('create namespace batch');
    await eventually(() => cluster.kubectl('get serviceaccount default -n locked'));
    await cluster.apply(
      deployment('web', 'default', { replicas: 1 }),
      core('Service', 'web', 'default', {
        spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 'http' }] },
      }),
      core('Pod', 'app', 'locked', { spec: podSpec('exec sleep 98765', { securityContext }) }),
      cronJob('report'),
      cronJob('other'),
    );
    // Chromium aborts its requests when an address appears, as that of the bridge does with the first pod.
    await cluster.kubectl('rollout status deployment/web');
    dashboard = startDashboard();
    tab = await dashboard.signIn(browser, { permissions: ['clipboard-read', 'clipboard-write'] });
    page = tab.page;
    page.setDefaultTimeout(30_000);
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(await page.textContent('body'));
    expect(tab.errors.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    await dashboard?.stop();
  });

  const webPod = () => cluster.kubectl('get pods -l app=web -o jsonpath={.items[0].metadata.name}');

  it("forwards to a Service's named port, apart from the dashboard's origin and cookie", async () => {
    await open('r/services/default/web');
    await click(page, 'Port forward');
    await page.getByLabel('Local port').fill('18080');
    await click(page, 'Start');
    await click(page, 'Copy localhost:18080');
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe('localhost:18080');
    await click(page, 'Start');
    await until(() => page.getByRole('link', { name: 'Open' }).count()).toBe(2);
    await inspect('forward-dialog');
    await click(page, 'Stop');
    await until(() => page.getByRole('link', { name: 'Open' }).count()).toBe(1);

    await open('forwards');
    const [app] = await Promise.all([
      page.context().waitForEvent('page'),
      page.getByRole('link', { name: 'Open' }).click(),
    ]);
    await see(app, await webPod());
    expect(await app.evaluate('[origin, opener, document.referrer, localStorage.length]')).toEqual([
      'http://localhost:18080',
      null,
      '',
      0,
    ]);
    const { origin } = new URL(tab.home);
    const session = await page.evaluate('localStorage.getItem("skiff-session-path")');
    // The application may also send the browser to the dashboard's host. Even with the session's path, it gets no answer.
    for (const host of ['localhost', '127.0.0.1']) {
      await app.goto(`http://${host}:18080/cgi-bin/h`);
      await see(app, 'cookie=[] referer=[]');
      const request = `fetch("${origin}${session}/contexts", { credentials: "include", headers: { "x-skiff-dashboard": "1" } })`;
      expect(await app.evaluate(`${request}.then(() => "read", () => "refused")`)).toBe('refused');
      const socket = `new WebSocket("${origin.replace('http', 'ws')}${session}/streams")`;
      const opened = `new Promise((done) => Object.assign(${socket}, { onopen: () => done(true), onerror: () => done(false) }))`;
      expect(await app.evaluate(opened)).toBe(false);
    }
    await app.close();
    const download = 'busybox wget -qO- http://127.0.0.1:18080/big | md5sum';
    expect((await cluster.namespace.run('sh', ['-c', download])).stdout).toBe(
      await cluster.fetch('http://127.0.0.1:18080/sum'),
    );
  });

  it('reports a closed port and a deleted pod, and moves a Service or workload forward to the new pod', async () => {
    const old = await webPod();
    for (const [path, port, localPort] of [
      [`pods/default/${old}`, '81', '18081'],
      ['deployments.apps/default/web', '8080', '18082'],
    ] as const) {
      await open(`r/${path}`);
      await click(page, 'Port forward');
      await page.getByLabel('Container port').fill(port);
      await page.getByLabel('Local port').fill(localPort);
      await click(page, 'Start');
      await see(page, `localhost:${localPort}`);
    }
    await open('forwards');
    await expect(cluster.fetch('http://127.0.0.1:18081/')).rejects.toThrow();
    await see(page, `Nothing listens on port 81 in pod ${old}.`);
    await cluster.kubectl(`delete pod ${old}`);
    await see(page, `Pod ${old} no longer exists.`);
    await cluster.kubectl('rollout status deployment/web');
    const fresh = await webPod();
    await see(page, `Pod ${fresh}, port 8080`);
    for (const port of [18080, 18082]) await until(() => cluster.fetch(`http://127.0.0.1:${port}/`)).toBe(`${fresh}\n`);
    await inspect('forwards');
  });

  it('deletes exactly the selected rows that are still listed', async () => {
    await cluster.apply(
      ...[1, 2, 3, 4, 5, 6].map((n) => core('ConfigMap', `c${n}`, 'batch')),
      core('ConfigMap', 'c1', 'default'),
    );
    await open('r/configmaps?ns=batch');
    await checkbox('c1').click();
    await checkbox('c4').click({ modifiers: ['Shift'] });
    await page.getByRole('link', { name: 'c5' }).press('Space');
    await page.keyboard.press('Shift+ArrowDown');
    await see(page, '6 selected');
    await page.getByLabel('Search', { exact: true }).fill('!c2');
    await see(page, '5 selected');
    await page.getByLabel('Search', { exact: true }).fill('');
    await inspect('selection');
    await click(page, 'Delete');
    await until(named).toEqual(['c1', 'c3', 'c4', 'c5', 'c6'].map((name) => `batch/${name}`));
    await cluster.kubectl('delete configmap c3 -n batch');
    await cluster.kubectl('create configmap c3 -n batch');
    await until(named).toEqual(['c1', 'c4', 'c5', 'c6'].map((name) => `batch/${name}`));
    await inspect('delete');
    // c6 is replaced after the confirmation, while its request is on its way.
    await page.route('**/configmaps/c6', async (route) => {
      await cluster.kubectl('delete configmap c6 -n batch');
      await cluster.kubectl('create configmap c6 -n batch');
      await route.continue();
    });
    await click(page, 'Delete');
    await see(page, '3 of 4 ConfigMaps deleted');
    expect(await page.getByRole('group', { name: 'Failures' }).textContent()).toMatch(/^batch\/c6.*UID/);
    await inspect('failures');
    expect((await cluster.kubectl('get configmaps -n batch -o name')).match(/c\d/g)).toEqual(['c2', 'c3', 'c6']);
    expect(await cluster.kubectl('get configmap c1 -o name')).toBe('configmap/c1\n');
  });

  it('restarts, scales and cordons several rows, and reports each failure', async () => {
    const never = {
      template: { metadata: { labels: { app: 'x' } }, spec: { ...podSpec('true'), schedulerName: 'none' } },
      selector: { matchLabels: { app: 'x' } },
    };
    await cluster.apply(
      ...['d1', 'd2', 'd3'].map((name) => deployment(name, 'batch', { ...never, paused: name === 'd2' })),
    );
    await open('r/deployments.apps?ns=batch');
    await page.getByRole('link', { name: 'd3' }).press('Control+a');
    await confirm('Restart');
    await see(page, '2 of 3 Deployments restarted');
    await see(page, 'The rollout is paused');
    await click(page, 'Close');
    await see(page, '1 selected');
    expect(
      (await cluster.kubectl('get deployments -n batch -o jsonpath={..template.metadata.annotations}')).match(
        /restartedAt/g,
      ),
    ).toHaveLength(2);

    await checkbox('all').click();
    await click(page, 'Scale');
    await page.getByLabel('Replicas').fill('1');
    await page.route('**/deployments/d3/scale*', async (route) => {
      await cluster.kubectl('delete deployment d3 -n batch');
      await cluster.apply(deployment('d3', 'batch', never));
      await route.continue();
    });
    await click(page, 'Scale');
    await see(page, '2 of 3 Deployments scaled');
    expect(await cluster.kubectl('get deployments -n batch -o jsonpath={.items[*].spec.replicas}')).toBe('1 1 0');

    await open('r/nodes');
    for (const [action, value] of [
      ['Cordon', 'true'],
      ['Uncordon', ''],
    ] as const) {
      await checkbox('node-a').click();
      await confirm(action);
      await closed();
      expect(await cluster.kubectl('get node node-a -o jsonpath={.spec.unschedulable}')).toBe(value);
    }
    await checkbox('node-a').click();
    await click(page, 'Delete');
    await see(page, 'Type "delete 1" to confirm');
    expect(await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).isDisabled()).toBe(true);
  });

  it('suspends and resumes CronJobs, and runs one as kubectl does', async () => {
    const suspended = () => cluster.kubectl('get cronjobs -o jsonpath={.items[*].spec.suspend}');
    await open('r/cronjobs.batch');
    await checkbox('all').click();
    await confirm('Suspend');
    await until(suspended).toBe('true true');
    await open('r/cronjobs.batch/default/report');
    await confirm('Resume');
    await until(suspended).toBe('true false');
    await closed();
    await click(page, 'Run now');
    await inspect('run-now');
    await click(page, 'Run');
    await page.waitForURL(/jobs\.batch\/default\/report-manual-\w{5}$/);
    await page.getByLabel('Sections').getByRole('link', { name: 'Logs' }).click();
    await see(page, 'report done');
    const fields =
      '-o jsonpath={..metadata.annotations}{..ownerReferences[0].uid}{..ownerReferences[0].controller}{..command}';
    expect(await cluster.kubectl(`get jobs ${fields}`)).toBe(
      await cluster.kubectl(`create job x --from=cronjob/report --dry-run=server ${fields}`),
    );
  });

  it('debugs a pod in a restricted namespace, after explaining a pull failure', async () => {
    const type = (line: string) => page.keyboard.type(`${line}\n`);
    const screen = () => page.locator('.xterm-rows').textContent();
    await open('r/pods/locked/app');
    await click(page, 'Debug');
    await page.getByRole('dialog').getByLabel('Image').fill('127.0.0.1:1/absent:1');
    await click(page, 'Start');
    await see(page, 'Node node-a cannot pull 127.0.0.1:1/absent:1.');
    await see(page, 'connection refused');
    await inspect('debug');
    await page.getByRole('dialog').getByLabel('Image').fill(busyboxImageName);
    await click(page, 'Add another');
    await see(page, 'Shift Tab');
    await type('kept=$(id -u); ps');
    await until(screen).toContain('sleep 98765');
    await inspect('debug-terminal');
    await page.getByLabel('Sections').getByRole('link', { name: 'Logs' }).click();
    await page.locator('.log-line').getByText('sleep 98765').waitFor();

    // The same shell is still there.
    await page.goBack();
    await click(page, 'Connect');
    await see(page, 'Shift Tab');
    await type('echo user-$kept');
    await until(screen).toContain('user-1234');
    await type('exit');
    await until(() => cluster.kubectl('get pod app -n locked -o jsonpath={..terminated.exitCode}')).toBe('0');

    await click(page, 'Debug');
    await page.getByRole('dialog').getByLabel('Image').fill(busyboxImageName);
    await page.getByLabel('Security profile').selectOption('general');
    await click(page, 'Start');
    await see(page, 'violates PodSecurity');
    await page.getByLabel('Security profile').selectOption('restricted');
    await page.getByRole('dialog').getByLabel('Command').fill('no-such-program "a b"');
    await click(page, 'Start');
    await see(page, /executable file not found/);
  });

  it("keeps to the user's rights", async () => {
    await cluster.kubectl('create serviceaccount viewer');
    await cluster.kubectl('create clusterrolebinding viewer --clusterrole=view --serviceaccount=default:viewer');
    await cluster.kubectl('create rolebinding viewer -n batch --clusterrole=edit --serviceaccount=default:viewer');
    const limited = await startDashboardAs('viewer');
    try {
      const { page: viewer, home } = await limited.signIn(browser);
      const denial = (name: string) =>
        until(() => viewer.getByRole('button', { name, exact: true }).getAttribute('title'));
      await viewer.goto(`${home}/r/pods/locked/app`);
      await denial('Port forward').toBe('You need permission to create pods/portforward.');
      await denial('Debug').toBe('You need permission to patch pods/ephemeralcontainers.');
      await viewer.goto(`${home}/r/cronjobs.batch/default/report`);
      await denial('Run now').toBe('You need permission to create jobs.');
      await cluster.apply(core('ConfigMap', 'mixed', 'default'), core('ConfigMap', 'mixed', 'batch'));
      await viewer.goto(`${home}/r/configmaps?q=mixed`);
      await viewer.getByRole('row').filter({ hasText: 'default' }).getByRole('checkbox').click();
      await denial('Delete').toBe('You need permission to delete configmaps.');
      await viewer.getByRole('checkbox', { name: 'Select all' }).click();
      await click(viewer, 'Delete');
      await viewer.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
      await see(viewer, '1 of 2 ConfigMaps deleted');
      await see(viewer, 'cannot delete resource "configmaps"');
    } finally {
      await limited.stop();
    }
  });

  it('does not apply an action to an object that replaces the one on the page', async () => {
    const replace = async (item: { kind: string; metadata: { name: string } }) => {
      await cluster.kubectl(`delete ${item.kind} ${item.metadata.name} --ignore-not-found`);
      await cluster.apply(item);
    };
    const dialog = page.getByRole('dialog');
    const fields = '{.spec.suspend}{.spec.replicas}{.spec.template.metadata.annotations}';
    for (const [path, item, action, unchanged] of [
      ['cronjobs.batch', cronJob('swap'), 'Suspend', 'false'],
      ['deployments.apps', deployment('swap', 'default'), 'Restart', '0'],
      ['deployments.apps', deployment('swap', 'default'), 'Scale', '0'],
    ] as const) {
      await replace(item);
      await open(`r/${path}/default/swap`);
      await click(page, action);
      if (action === 'Scale') await page.getByLabel('Replicas').fill('1');
      await page.route(/\/swap(\/scale)?\?fieldManager/, (route) => replace(item).then(() => route.continue()), {
        times: 1,
      });
      const answer = page.waitForResponse((response) => response.request().method() === 'PATCH');
      await dialog.getByRole('button', { name: action, exact: true }).click();
      await answer;
      expect.soft(await cluster.kubectl(`get ${path} swap -o jsonpath=${fields}`), action).toBe(unchanged);
    }
  });

  it('does not roll back a workload that replaces the one on the page, and reports that without its dialog', async () => {
    const { spec } = deployment('old', 'default');
    const template = { ...spec.template, spec: { ...podSpec('true'), nodeSelector: { none: 'none' } } };
    for (const item of [
      deployment('old', 'default'),
      { ...deployment('old', 'default'), kind: 'DaemonSet', spec: { selector: spec.selector, template } },
    ]) {
      const resource = `${item.kind.toLowerCase()}s.apps`;
      const value = () => cluster.kubectl(`get ${resource} old -o jsonpath={..env[0].value}`);
      const change = async (to: string) => {
        await cluster.kubectl(`set env ${resource}/old A=${to}`);
        await cluster.kubectl(`rollout status ${resource}/old`);
      };
      await cluster.apply(item);
      await cluster.kubectl(`rollout status ${resource}/old`);
      await change('second');
      await open(`r/${resource}/default/old?tab=revisions`);
      await click(page, 'Roll back to 1');
      await page.getByRole('dialog').getByRole('button', { name: 'Roll back' }).click();
      await until(value).toBe('');
      await closed();
      await click(page, 'Roll back to 2');
      const replace = async (route: Route) => {
        await cluster.kubectl(`delete ${resource} old`);
        await cluster.apply(item);
        await change('new');
        await closed();
        await route.continue();
      };
      await page.route(/\/old\?fieldManager/, replace, { times: 1 });
      await page.getByRole('dialog').getByRole('button', { name: 'Roll back' }).click();
      await see(page, 'Roll back failed: A new object');
      expect(await value()).toBe('new');
    }
    await inspect('failure-toast');
  });

  it('closes a dialog when a polled object is replaced, and sends no Secret values unasked', async () => {
    await cluster.kubectl('create serviceaccount getter');
    await cluster.kubectl('create role getter --verb=get,patch --resource=secrets,cronjobs');
    await cluster.kubectl('create rolebinding getter --role=getter --serviceaccount=default:getter');
    await cluster.apply(
      core('Secret', 'login', 'default', { data: { password: btoa('swordfish') } }),
      cronJob('polled'),
    );
    const limited = await startDashboardAs('getter');
    try {
      const { page: getter, home } = await limited.signIn(browser);
      const bodies: Promise<string>[] = [];
      getter.on('response', (response) => bodies.push(response.text().catch(() => '')));
      await getter.goto(`${home}/r/secrets/default/login`);
      await getter.getByRole('button', { name: 'Reveal password' }).waitFor();
      expect.soft((await Promise.all(bodies)).filter((body) => body.includes(btoa('swordfish')))).toEqual([]);
      await click(getter, 'Reveal password');
      await see(getter, 'swordfish');

      await getter.goto(`${home}/r/cronjobs.batch/default/polled`);
      await click(getter, 'Suspend');
      await cluster.kubectl(['replace', '--force', '-f', '-'], JSON.stringify(cronJob('polled')));
      await getter.getByRole('dialog').waitFor({ state: 'detached', timeout: 15_000 });
    } finally {
      await limited.stop();
    }
  });

  it("keeps the debug container's target when it stops, and offers sidecars", async () => {
    const [main] = podSpec('until [ -e /tmp/end ]; do sleep 0.2; done').containers;
    const sleeper = (name: string) => ({ ...main, name, command: ['sleep', '9999'] });
    const spec = {
      terminationGracePeriodSeconds: 0,
      restartPolicy: 'Never',
      containers: [main, sleeper('other')],
      initContainers: [{ ...sleeper('sidecar'), restartPolicy: 'Always' }],
    };
    await cluster.apply(core('Pod', 'pair', 'default', { spec }));
    await cluster.kubectl('wait --for=condition=Ready pod/pair');
    await open('r/pods/default/pair');
    await click(page, 'Debug');
    const target = page.getByLabel('Target container');
    expect.soft(await target.getByRole('option').allInnerTexts()).toEqual(['main', 'other', 'sidecar', 'None']);
    await cluster.kubectl('exec pair -c main -- touch /tmp/end').catch(() => {});
    await until(() => target.getByRole('option', { name: 'main', exact: true }).count()).toBe(0);
    expect(await target.inputValue()).toBe('main');
    expect(await page.getByRole('button', { name: 'Start', exact: true }).isDisabled()).toBe(true);
    await inspect('debug-stopped');
    await target.selectOption('sidecar');
    await page.getByRole('dialog').getByLabel('Image').fill(busyboxImageName);
    await click(page, 'Start');
    await see(page, 'Shift Tab');
    await page.keyboard.type('ps\n');
    await until(() => page.locator('.xterm-rows').textContent()).toContain('sleep 9999');
  });

  it('names a selected namespace that does not exist, and does not call it healthy', async () => {
    await open('?ns=bacth');
    await page.getByText('Namespace bacth does not exist').waitFor({ timeout: 10_000 });
    await page.locator('.tiles[aria-busy=false]').waitFor();
    await inspect('missing-namespace');
    expect(await page.getByText(/^(Healthy|No problems)$/).count()).toBe(0);
    await open('r/configmaps?ns=batch,later');
    await see(page, 'Namespace later does not exist');
    await cluster.kubectl('create namespace later');
    await page.getByText('does not exist').waitFor({ state: 'detached' });
  });

  it('ends its forwards when it stops', async () => {
    await open('forwards');
    await see(page, 'localhost:18080');
    expect(await dashboard.stop()).toBe(0);
    await expect(cluster.fetch('http://127.0.0.1:18080/')).rejects.toThrow();
    await see(page, 'is not running');
  });
}

import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { BASE_IMAGE, EngineHost } from '../support/hosts/engine-host.ts';
import type { Host } from '../support/hosts/host.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import {
  BUILD,
  type CompanyNetwork,
  minio,
  PROXY_SECRET,
  REPOSITORY,
  SET_UP_BACKUPS,
  startCompanyNetwork,
} from '../support/hosts/programs/company-network.ts';
import { cachedDebianPackages } from '../support/hosts/programs/containerd-packages.ts';
import { engineFiles } from '../support/hosts/programs/engine-files.ts';
import { unmet, whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';

const skip = unmet(
  whyNoContainers(),
  whyNoKubectl(),
  whyNoProgram('buildah', 'restic', 'docker-registry', 'skopeo', minio),
);
const ROUTER = '192.168.77.1';
const patience = { timeout: 120_000, interval: 1000 };

let machine: PrivateHost;
let host: Host;
let network: CompanyNetwork;

async function connect(): Promise<void> {
  network = await startCompanyNetwork((command) => machine.spawn(`nsenter --net=/run/netns/router ${command}`), ROUTER);
  // A copy, because the checkout's command may rebuild its files meanwhile.
  await machine.sh('cp -r "$REPO/dist" dist; ln -s "$REPO/node_modules" .; ln -sf "$T/dist/skiff.mjs" bin/skiff');
}

async function remove(): Promise<void> {
  await network?.stop();
  await machine?.remove();
}

const variables = (url = network.url) => `http_proxy=${url} HTTPS_PROXY=${url} NODE_EXTRA_CA_CERTS=${network.caFile}`;

async function firstSteps(): Promise<void> {
  await host.sh(`kubectl create deployment web --image=busybox:1.36 --replicas=3 -- httpd -f -p 8080 -h /etc
    kubectl expose deployment web --port=8080
    kubectl create ingress web --rule='web.localhost/*=web:8080'
    kubectl rollout status deployment web --timeout=120s`);
  await expect.poll(() => host.sh('curl -fsS -m 5 web.localhost/hostname'), patience).toMatch(/^web-/);
  expect(network.log()).toContain('https://registry-1.docker.io/v2/library/busybox/manifests/1.36');
}

async function expectOutput(name: string, flags: string, output: string): Promise<void> {
  await host.sh(`kubectl run ${name} --restart=Never ${flags}`);
  await expect.poll(() => host.sh(`kubectl logs ${name}`), patience).toBe(output);
}

const expectPull = (name: string, nodeName?: string) =>
  expectOutput(
    name,
    `--image=busybox:later --image-pull-policy=Always --overrides='${JSON.stringify({ spec: { nodeName } })}' -- echo pulled`,
    'pulled',
  );

async function build(): Promise<void> {
  // runc cannot place a build's containers in a private host's cgroups.
  await host.sh(`export BUILDAH_ISOLATION=chroot; ${BUILD}`);
  await expectOutput('app', "--image=app:1 -- sh -c 'cat /greeting; env | grep -i proxy'", 'hello');
}

async function backUp(): Promise<void> {
  await host.sh(SET_UP_BACKUPS);
  expect(network.log()).toMatch(/200 \d+ PUT https:\/\/storage.test:9000\/backups\/site\/cluster\/snapshots/);
}

/** As Cntlm or an SSH tunnel would. */
function onLoopback(): string {
  machine.spawn(`busybox nc -ll -p 3128 -e busybox nc ${ROUTER} 3128`);
  return network.url.replace(ROUTER, '127.0.0.1');
}

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail')
    console.error(
      network.log().slice(-1500),
      (await host.attempt('kubectl events --types=Warning | tail -n 5')).stdout,
    );
});

describe.skipIf(skip)('natively', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    host = machine = await PrivateHost.create();
    await connect();
  }, 600_000);
  afterAll(remove);

  test('a running cluster takes the settings, and the first steps pass', async () => {
    await host.sh('skiff up');
    expect(await host.sh(`${variables()} skiff up`)).toContain('Applying the proxy settings');
    await firstSteps();
  });

  test('up restarts nothing with the same variables, or with none', async () => {
    expect(await host.sh(`${variables()} skiff up; skiff up`)).not.toContain('Applying');
  });

  test('a build', build);

  test('a backup', backUp);

  test('the password is shown nowhere, and the cluster does not use the proxy for itself', async () => {
    const shown = await host.sh(`skiff status || true; skiff config view; ps -eww -o args
      skiff diagnostics d.tar.gz; tar -xzOf d.tar.gz`);
    expect(shown).toContain(`HTTPS_PROXY: http://${ROUTER}:3128 with a login; NODE_EXTRA_CA_CERTS: 1 CA`);
    expect(shown.split('\n').filter((line) => line.includes(PROXY_SECRET))).toEqual([]);
    const holders = `grep -rl --exclude-dir=builds ${PROXY_SECRET} /var/lib/skiff | xargs stat -c '%a %n'`;
    expect(await host.sh(holders)).toBe('600 /var/lib/skiff/skiff-proxy/settings.json');
    expect(network.log()).not.toMatch(/(CONNECT |:\/\/)(\d|localhost)/);
  });

  test("Compose's containers get the proxies of Docker's config.json", async () => {
    const services = { shop: { image: 'busybox:1.36', command: 'sleep 9999', stop_grace_period: '1s' } };
    await host.sh('cat >compose.yaml', JSON.stringify({ name: 'p', services }));
    await host.sh(
      'mkdir ~/.docker; cat >~/.docker/config.json',
      JSON.stringify({ proxies: { default: { httpProxy: network.url } } }),
    );
    await host.sh('skiff compose up -d; rm -r ~/.docker');
    const script = 'wget -qO- http://files.test/greeting; echo $no_proxy';
    expect(await host.sh(`skiff compose exec -T shop sh -c '${script}'`)).toMatch(/^hello\n.*,shop,/);
    expect(await host.sh('kubectl get -n p all -o yaml')).not.toContain(PROXY_SECRET);
    expect(await host.sh('skiff compose up -d 2>&1')).toContain("do not get the cluster's proxy, which has a login");
    expect(await host.sh('kubectl get secrets -n p -o name')).toBe('');
  });

  test('another machine of the cluster is exempt, also for containerd', async () => {
    const status = { addresses: [{ type: 'InternalIP', address: '192.168.77.50' }] };
    await host.sh(
      'kubectl create -f -',
      JSON.stringify({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'other' }, status }),
    );
    const exceptions = () => host.sh('grep -z ^NO_PROXY= /proc/$(cat /run/skiff/containerd/containerd.pid)/environ');
    await expect.poll(exceptions, patience).toContain('192.168.77.50');
    await host.sh('kubectl delete node other');
    await expect.poll(exceptions, patience).not.toContain('192.168.77.50');
  });

  test('status fails for a wrong password', async () => {
    await host.sh(`${variables(network.url.replace(PROXY_SECRET, 'wrong'))} skiff up`);
    expect((await host.attempt('skiff status')).stdout).toMatch(/✗ http proxy .*:3128 refuses the login/);
  });

  test('a further node pulls through a proxy on loopback', async () => {
    await host.sh(`${variables(onLoopback())} skiff up --worker-names second`);
    await expectPull('second', 'second');
  });

  test('empty variables remove the settings', async () => {
    await host.sh('HTTP_PROXY= HTTPS_PROXY= NODE_EXTRA_CA_CERTS= skiff up; kubectl run direct --image=busybox:none');
    await expect
      .poll(() => host.sh('kubectl events --for pod/direct'), patience)
      .toContain('lookup registry-1.docker.io');
    expect(await host.sh('skiff config view')).not.toMatch(/PROXY|CA_CERTS/);
  });
});

describe.skipIf(skip)('with Docker', { timeout: 900_000 }, () => {
  beforeAll(async () => {
    const engine = await EngineHost.create('docker', engineFiles('docker'));
    [host, machine] = [engine, engine.machine];
    await connect();
  }, 1_800_000);
  afterAll(remove);

  test("the node image's apt-get has the proxy, and the first steps pass", async () => {
    await host.sh(
      'docker build --tag localhost/with-source -',
      `FROM ${BASE_IMAGE}\nRUN echo 'deb [trusted=yes] http://files.test/ ./' >/etc/apt/sources.list`,
    );
    await host.sh(`${variables()} skiff up --base-image localhost/with-source`);
    expect(network.log()).toMatch(/200 \d+ GET http:\/\/files.test\/\S*Packages staff/);
    await firstSteps();
    const shown = await host.sh(
      'docker inspect $(docker ps -q); docker history --no-trunc $(docker ps --format {{.Image}}); ps -eww -o args',
    );
    expect(shown).not.toContain(PROXY_SECRET);
  });

  test('a build', build);

  test("a build with Docker's own builder", async () => {
    const usr = cachedDebianPackages('buildx', ['docker-buildx'], 'trixie');
    await host.sh(`mkdir -p .docker base/bin; ln -s ${usr}/libexec/docker/cli-plugins .docker/; cp /bin/busybox base/bin
      printf 'FROM scratch\\nCOPY . /\\nRUN ["/bin/busybox", "wget", "http://files.test/hosts"]' >base/Dockerfile
      skiff image build --builder docker -t app:2 base`);
    expect(network.log()).toMatch(/200 \d+ GET http:\/\/files.test\/hosts/);
  });

  test('the running cluster changes to a proxy on loopback', async () => {
    expect(await host.sh(`${variables(onLoopback())} skiff up`)).toContain('Applying the proxy settings');
    await expectPull('relayed');
  });

  test('a backup', backUp);

  test('a backup is written, and a reset leaves no settings', async () => {
    await host.sh('skiff backup cluster.tar.gz; skiff reset --yes');
    expect(await host.sh(`zgrep -c ${PROXY_SECRET} cluster.tar.gz || true; find . -name skiff-proxy`)).toBe('0');
  });

  test('the cluster is restored from the storage', async () => {
    await host.sh(
      `${variables()} skiff restore --all --driver docker --base-image localhost/with-source --repository ${REPOSITORY}`,
    );
    expect(await host.sh('docker ps -q')).toBe('');
    await host.sh('skiff up; kubectl get deployment web; skiff backup create; skiff down');
    expect((await host.sh('skiff backup list')).match(/ complete/g)?.length).toBeGreaterThan(1);
  });
});

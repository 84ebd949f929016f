// What outlives the container driver's container: the files of Compose containers, and pulled images.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { BASE_IMAGE, EngineHost } from '../support/hosts/engine-host.ts';
import { engineFiles } from '../support/hosts/programs/engine-files.ts';
import { installTarball, packCurrentBuild } from '../support/hosts/programs/package.ts';
import { whyNoContainers } from '../support/hosts/requirements.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';

const REGISTRY = '192.168.77.2:5000';
const IMAGE = `${REGISTRY}/app:1`;
const UP = `skiff up --base-image ${BASE_IMAGE} --insecure-registry ${REGISTRY}`;

describe.skipIf(whyNoContainers())('restarts in the container driver', () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-driver-'));
  let host: EngineHost;
  const startRegistry = () =>
    host.machine.sh('setsid docker-registry serve registry.yml >>registry.log 2>/dev/null </dev/null &');
  beforeAll(async () => {
    chmodSync(dir, 0o755);
    const command = await installTarball(await packCurrentBuild(dir), join(dir, 'project'));
    host = await EngineHost.create('docker', engineFiles('docker'), command);
    const storage = { filesystem: { rootdirectory: join(host.machine.dir, 'registry') } };
    await host.machine.sh('cat >registry.yml', JSON.stringify({ version: '0.1', storage, http: { addr: REGISTRY } }));
    await startRegistry();
    const archive = await busyboxImage();
    await eventually(() =>
      host.machine.sh(`skopeo copy -q --dest-tls-verify=false oci-archive:${archive} docker://${IMAGE}`),
    ).finally(() => rmSync(dirname(archive), { recursive: true }));
    const app = {
      image: IMAGE,
      command: ['sh', '-c', 'trap "exit 0" TERM; sleep 3600 & wait'],
      restart: 'unless-stopped',
    };
    await host.sh('cat >compose.yaml', JSON.stringify({ name: 'app', services: { app } }));
    await host.sh(`${UP}; skiff compose up -d`);
  });
  afterAll(async () => {
    await host?.machine.remove();
    rmSync(dir, { recursive: true, force: true });
  });

  test.for<[string, () => Promise<unknown>]>([
    ['the engine restarts', () => host.stopDocker().then(() => host.startDocker())],
    ['a new flag replaces the container', () => host.sh('skiff down; skiff up --publish 8099:8099')],
    ['the container is killed and removed', () => host.sh('docker rm -f $(docker ps -q); skiff up')],
  ])('a Compose container keeps its files when %s', async ([name, restart]) => {
    await host.sh(`skiff compose exec -T app sh -c 'echo ${name} >/file'`);
    await restart();
    expect(await eventually(() => host.sh('skiff compose exec -T app cat /file'), { withinMs: 120_000 })).toBe(name);
  });

  test("Docker's prune commands take nothing from a stopped cluster", async () => {
    await host.sh(`kubectl create configmap kept; docker exec $(docker ps -q) sh -c 'echo kept >/srv/file'; skiff down
      docker system prune --force --volumes; docker volume prune --force --all --filter label=dev.skiff.cluster`);
    expect(await host.sh('docker ps -aq; docker network ls -qf name=skiff')).toBe('');
    await host.sh('skiff up; kubectl get configmap kept');
    expect(await host.sh('docker exec $(docker ps -q) cat /srv/file')).toBe('kept');
    await host.sh('skiff down; docker network prune --force; skiff up');
  });

  test("the login item's command brings the forwarded ports back after a reboot", async () => {
    await host.sh(`kubectl run web --image ${IMAGE} -- httpd -f -p 8085 -h /etc
      kubectl expose pod web --type LoadBalancer --port 8085`);
    await host.machine.reboot();
    await host.sh(`command=$(sed -n 's/^ExecStart=://p' .config/systemd/user/default.target.wants/*.service)
      setsid env -i HOME=$HOME sh -c "$command" >resume.log 2>&1 </dev/null &`);
    await startRegistry();
    await host.startDocker();
    expect(await eventually(() => host.sh('curl -sf -m 5 localhost:8085/hostname'), { withinMs: 120_000 })).toBe('web');
  });

  test('a later cluster gets the image from the cache', async () => {
    await host.sh(`skiff reset --yes; ${UP} --name next; skiff compose up -d --name next`);
    expect(await host.machine.sh(`grep -cE '"GET /v2/app/blobs/[^"]*" 20. [0-9]{6,} ' registry.log`)).toBe('1');
    expect(await host.sh('skiff image cache --name next')).toContain(IMAGE);
    expect(await host.sh('skiff down --name next >&2; skiff image cache --name next --prune')).toMatch(
      /^The image cache in the volume skiff.image-cache holds 0kB/,
    );
  });
});

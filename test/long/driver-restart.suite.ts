// What outlives the container driver's container: the files of Compose containers, and pulled images.
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { BASE_IMAGE, type EngineHost } from '../support/hosts/engine-host.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';

const REGISTRY = '192.168.77.2:5000';
const IMAGE = `${REGISTRY}/app:1`;
const UP = `skiff up --base-image ${BASE_IMAGE} --insecure-registry ${REGISTRY}`;

export function driverRestartSuite(borrow: () => Promise<EngineHost>): void {
  let host: EngineHost;
  const startRegistry = () =>
    host.machine.sh('setsid docker-registry serve registry.yml >>registry.log 2>/dev/null </dev/null &');
  beforeAll(async () => {
    host = await borrow();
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
}

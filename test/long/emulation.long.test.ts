// The cluster runs in a user namespace, which has a binfmt_misc of its own. The machine gets no emulator.
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { release } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isOlderThan } from '../../src/lib/process/program-versions.ts';
import { shellQuote } from '../../src/lib/shell-quote.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { cachedDebianPackages } from '../support/hosts/programs/containerd-packages.ts';
import { unmet, whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImage, foreignBusyboxImage } from '../support/hosts/workloads/busybox-image.ts';

const skip = unmet(
  process.arch === 'x64' && !isOlderThan(release(), '6.7') ? undefined : 'not Linux 6.7 or later on x86-64',
  whyNoContainers(),
  whyNoKubectl(),
  whyNoProgram('docker-registry', 'skopeo', 'buildah'),
);
const REGISTRY = '127.0.0.1:5000';

describe.skipIf(skip)('arm64 images on an amd64 node', () => {
  let host: PrivateHost;
  // In a user namespace on cgroup v1, buildah cannot use runc.
  const inside = (script: string) =>
    `BUILDAH_ISOLATION=chroot nsenter --target "$(cat holder)" --user --mount --net --wd bash -ec ${shellQuote(script)}`;
  const sh = (script: string) => host.sh(inside(script));
  const write = (file: string, value: object) => writeFileSync(join(host.dir, file), JSON.stringify(value));

  const machineOf = (image: string, spec = {}) =>
    sh(`kubectl run probe --image=${image} --restart=Never --overrides='${JSON.stringify({ spec })}' -- uname -m >&2
      trap 'kubectl describe pod probe >&2; kubectl delete pod probe --now >&2' EXIT
      kubectl wait --for=jsonpath={.status.phase}=Succeeded --timeout=90s pod/probe >&2; kubectl logs probe`);

  /** Adds the archive's blobs to the directory "layout", and returns its image's descriptor. */
  async function unpack(archive: string, name: string): Promise<object> {
    const index = await host.sh(
      `mv ${archive} ${name}.tar; mkdir -p layout; tar -xf ${name}.tar -C layout; cat layout/index.json`,
    );
    rmSync(dirname(archive), { recursive: true });
    return { ...JSON.parse(index).manifests[0], annotations: undefined };
  }

  /** Writes a multi-platform image to NAME.tar and to the registry. */
  async function publish(name: string, ...manifests: object[]): Promise<void> {
    const index = { schemaVersion: 2, mediaType: 'application/vnd.oci.image.index.v1+json', manifests };
    const [digest, size] = [hash('sha256', JSON.stringify(index)), JSON.stringify(index).length];
    write(`layout/blobs/sha256/${digest}`, index);
    write('layout/index.json', {
      ...index,
      manifests: [{ mediaType: index.mediaType, digest: `sha256:${digest}`, size }],
    });
    await sh(
      `tar -cf ${name}.tar -C layout .; skopeo copy --all --dest-tls-verify=false oci:layout docker://${REGISTRY}/${name}:1`,
    );
  }

  beforeAll(async () => {
    host = await PrivateHost.create();
    await once(
      host.spawn("exec unshare --user --mount --net sh -c 'echo $$ | tee holder; exec sleep infinity'").stdout,
      'data',
    );
    await host.sh('for map in uid_map gid_map; do echo 0 0 1000000 >"/proc/$(cat holder)/$map"; done');
    write('registry.yml', { version: '0.1', storage: { inmemory: {} }, http: { addr: REGISTRY } });
    await sh(`mount --make-rshared /; mkdir binfmt; mount -t binfmt_misc none binfmt
      ip link set lo up; ip link add uplink up type bridge; ip address add 192.168.78.2/24 dev uplink; ip route add default via 192.168.78.1
      docker-registry serve registry.yml >registry.log 2>&1 &
      skiff up --insecure-registry ${REGISTRY}`);
    const arm = await unpack(await foreignBusyboxImage('arm64', 'docker.io/library/arm:1'), 'arm');
    await publish('only-arm', arm);
    await publish('both', await unpack(await busyboxImage(), 'own'), arm);
    await sh(`skopeo copy --dest-tls-verify=false oci-archive:arm.tar docker://${REGISTRY}/plain:1
      skopeo copy oci-archive:arm.tar docker-archive:docker.tar
      mkdir app; printf 'FROM ${REGISTRY}/both:1\\nRUN uname -m >/built\\n' >app/Dockerfile`);
    const service = { platform: 'linux/arm64', command: 'sleep 9999', stop_grace_period: '1s' };
    write('app/compose.yaml', {
      services: { pulled: { ...service, image: `${REGISTRY}/both:1` }, built: { ...service, build: '.' } },
    });
  });
  afterAll(() => host.remove());

  test.each([
    'image load arm.tar',
    'image load --tag app:1 only-arm.tar',
    'image build --platform linux/arm64 -t app:1 app',
    'compose -f app/compose.yaml up -d',
  ])('without an emulator, "%s" names the remedy', async (command) =>
    expect(await host.refusal(inside(`skiff ${command}`))).toContain('qemu-user-static'),
  );

  test('a node finds the emulator, although it does not see binfmt_misc', async () => {
    const usr = cachedDebianPackages('qemu-user', ['qemu-user-static'], 'bookworm');
    await sh(`sed 's|:/usr/|:${usr}/|' ${usr}/lib/binfmt.d/qemu-aarch64.conf >binfmt/register; skiff down; skiff up`);
    expect(await sh('kubectl get nodes -o name -l skiff.dev/emulated-arch=arm64')).toBe('node/host');
  });

  test.each(['only-arm', 'plain'])('pulls the image "%s", and keeps it under its tag', async (name) => {
    expect(await machineOf(`${REGISTRY}/${name}:1`)).toBe('aarch64');
    await sh(`skiff image rm --force ${REGISTRY}/${name}:1`);
  });

  test.each([
    ['arm', 'aarch64'],
    ['only-arm', 'aarch64'],
    ['docker', 'aarch64'],
    ['both', 'x86_64'],
  ])('loads %s.tar as %s', async (name, machine) => {
    expect(await sh(`skiff image load --tag loaded:${name} ${name}.tar 2>&1`)).toBe(
      `Loaded docker.io/library/loaded:${name}`,
    );
    expect(await machineOf(`loaded:${name}`)).toBe(machine);
    await sh(`skiff image rm --force loaded:${name}`);
  });

  test('only a pod that selects the label gets the emulated variant', async () => {
    expect(await machineOf(`${REGISTRY}/both:1`, { nodeSelector: { 'skiff.dev/emulated-arch': 'arm64' } })).toBe(
      'aarch64',
    );
    expect(await machineOf(`${REGISTRY}/both:1`)).toBe('x86_64');
  });

  test("Compose pulls and builds for a service's platform, and a pull of the same image replaces no pod", async () => {
    await sh('cd app; skiff compose up -d --wait');
    expect(await sh('cd app; skiff compose exec -T pulled uname -m; skiff compose exec -T built cat /built')).toBe(
      'aarch64\naarch64',
    );
    const pods = "kubectl get pods -n app -o jsonpath='{.items[*].metadata.uid}'";
    const before = await sh(pods);
    expect(await sh(`cd app; skiff compose pull >&2; skiff compose up -d --wait >&2; ${pods}`)).toBe(before);
  });

  test('a build for the other platform does not change the next build', async () => {
    await sh('skiff image build --platform linux/arm64 -t app:arm app; skiff image build -t app:own app');
    expect([await machineOf('app:arm'), await machineOf('app:own')]).toEqual(['aarch64', 'x86_64']);
  });

  test('a loaded image serves as a base, and reaches a further node', async () => {
    await sh(`skiff image load --tag ${REGISTRY}/local:1 arm.tar; sed -i s/both/local/ app/Dockerfile
      skiff image build --platform linux/arm64 -t app:local app; skiff node add`);
    expect(await machineOf('app:local', { nodeName: 'host-2' })).toBe('aarch64');
  });
});

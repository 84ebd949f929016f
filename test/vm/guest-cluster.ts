import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll } from 'vitest';
import type { Pod } from '../../src/kube/api/core/v1.gen.ts';
import { eventually } from '../support/eventually.ts';
import { installTarball, packCurrentBuild } from '../support/hosts/programs/package.ts';
import { kubectlProgram } from '../support/hosts/requirements.ts';
import { busyboxImage, foreignBusyboxImage } from '../support/hosts/workloads/busybox-image.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';
import { list } from '../support/hosts/workloads/network-pods.ts';
import { Guest, SLOW } from './guest.ts';
import { type GuestImage, guestImage } from './guest-image.ts';

export const BUSYBOX_ARCHIVE = '/opt/skiff/busybox.tar';
export const KUBELET_CONFIG = '/etc/skiff-kubelet.yaml';
const API_PORT = 6443;

/** A shell loop that ends at SIGTERM, after running `onTerm`. */
export const idle = (onTerm = ':') => `trap '${onTerm}; exit' TERM; while :; do sleep 1000 & wait; done`;

/** A pod with one busybox container, "main". */
export const busyboxPod = (name: string, container: object = {}, spec: object = {}) =>
  podManifest(
    name,
    { command: ['sh', '-c', idle()], ...container },
    { terminationGracePeriodSeconds: 30, ...spec },
    { labels: { app: name } },
  );

/** A guest with the packed npm package installed. kubectl runs on the host, where it is fast. */
export class GuestCluster {
  readonly #dir = mkdtempSync(join(tmpdir(), 'skiff-vm-'));
  #guest: Guest | undefined;

  /** Boots before the file's tests, and prints the logs after one that fails. */
  static forTests(image = guestImage): GuestCluster {
    const cluster = new GuestCluster();
    beforeAll(() => cluster.#install(image()));
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail') await cluster.#printLogs();
    });
    afterAll(async () => {
      await cluster.#guest?.remove();
      rmSync(cluster.#dir, { recursive: true });
    });
    return cluster;
  }

  get guest(): Guest {
    if (!this.#guest) throw new Error('the guest has not booted');
    return this.#guest;
  }

  sh(script: string, input?: string): Promise<string> {
    return this.guest.sh(script, input);
  }

  writeKubeletConfig(fields: object): Promise<void> {
    const config = { apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration', ...fields };
    return this.guest.write(KUBELET_CONFIG, JSON.stringify(config));
  }

  /** Points kubectl at the cluster and waits for its API server. Needed again after a logout or a reboot. */
  async connect(readKubeconfig = 'cat ~/.kube/config'): Promise<void> {
    writeFileSync(join(this.#dir, 'kubeconfig'), await this.sh(readKubeconfig));
    await this.guest.forward(API_PORT);
    await eventually(() => this.kubectl('get', '--raw', '/readyz'), SLOW);
  }

  kubectl(...args: string[]): Promise<string> {
    return this.#kubectl(args);
  }

  apply(...objects: object[]): Promise<string> {
    // Validation would download the OpenAPI documents, which is slow to emulate.
    return this.#kubectl(['apply', '--validate=false', '--server-side', '-f', '-'], JSON.stringify(list(...objects)));
  }

  /** Creates the pods and waits until they are Ready. */
  async run(...pods: { metadata: { name: string } }[]): Promise<void> {
    await this.apply(...pods);
    await this.ready(...pods.map(({ metadata }) => metadata.name));
  }

  async ready(...pods: string[]): Promise<void> {
    await this.kubectl('wait', '--for=condition=Ready', '--timeout=900s', 'pod', ...pods);
  }

  async pod(name: string): Promise<Pod> {
    return JSON.parse(await this.kubectl('get', 'pod', name, '-o', 'json'));
  }

  /** The cgroup of the pod's container; empty if it is not running. */
  async cgroupOf(pod: string): Promise<string> {
    const id = (await this.pod(pod)).status.containerStatuses?.[0]?.containerID?.split('//')[1];
    return this.sh(`find /sys/fs/cgroup -type d -name '*${id}*' -printf '/%P'`);
  }

  /** The units, cgroups, files, mounts and processes that a cluster could leave behind. */
  leftovers(): Promise<string> {
    return this.sh(`systemctl list-units --plain --no-legend 'skiff*' 'cri-containerd-*'
      find /sys/fs/cgroup /run /etc/systemd -name '*skiff*' -not -name '*opt-skiff.mount'
      grep skiff /proc/mounts | grep -v /opt/skiff || true
      pgrep -ax 'containerd.*|MainThread|node|busctl' || true`);
  }

  exec(pod: string, script: string): Promise<string> {
    return this.kubectl('exec', pod, '--', 'sh', '-c', script);
  }

  async #kubectl(args: readonly string[], input?: string): Promise<string> {
    const { namespace } = this.guest;
    const env = { ...process.env, HOME: this.#dir };
    const { code, stdout, stderr } = await namespace.run(
      kubectlProgram,
      ['--kubeconfig', join(this.#dir, 'kubeconfig'), ...args],
      {
        env,
        input,
        timeoutMs: SLOW.withinMs,
      },
    );
    if (code !== 0) throw new Error(`kubectl ${args.join(' ')}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** npm runs on the host, because the guest reaches no registry. The result is a disk, mounted at /opt/skiff. */
  async #install(image: GuestImage): Promise<void> {
    const [project, disk] = [join(this.#dir, 'project'), join(this.#dir, 'project.raw')];
    await installTarball(await packCurrentBuild(this.#dir), project);
    const archive = await (image.architecture === 'amd64' ? busyboxImage() : foreignBusyboxImage(image.architecture));
    copyFileSync(archive, join(project, basename(BUSYBOX_ARCHIVE)));
    rmSync(dirname(archive), { recursive: true });
    execFileSync('mkfs.ext4', ['-q', '-d', project, disk, '1G']);
    this.#guest = await Guest.boot(this.#dir, disk, image);
    await this.sh(`echo '/dev/vdb /opt/skiff ext4 ro' >>/etc/fstab; mount --mkdir /opt/skiff
      ln -s /opt/skiff/node_modules/.bin/skiff /usr/local/bin/`);
  }

  async #printLogs(): Promise<void> {
    const logs =
      'tail -n 25 /var/lib/skiff/logs/*.log {/var/lib/docker,/home/*/.local/share/containers/storage}/volumes/*/_data/logs/*.log /var/lib/skiff/containerd/*.log; journalctl -n 10 -p warning';
    const { stdout } = await this.guest.attempt(`set +e; ${logs}`);
    const state = await this.kubectl('get', 'nodes,pods,events').catch(String);
    console.error(`${stdout}\n${state}`);
  }
}

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { parseMountTable } from '../../../src/lib/fs/mount-table.ts';
import { needs } from '../needs.ts';
import { type CommandResult, Host, resultOf } from './host.ts';
import { kubectlProgram } from './requirements.ts';

const hierarchies = parseMountTable(readFileSync('/proc/self/mountinfo', 'utf8'))
  .filter(({ type, point }) => type.startsWith('cgroup') && point.startsWith('/sys/fs/cgroup'))
  .map(({ point }) => point);

/** /etc, /opt, /var/lib and /var/log persist in $T. The router has no route back to nodes or pods, and no way out. */
const bootScript = `
  mkdir -p "$T/etc" "$T/work" "$T/lib" "$T/bin" "$T/home" "$T/cgroup" "$T/.opt/upper" "$T/.opt/work" "$T/.log"
  mount -t overlay overlay -o "lowerdir=/etc,upperdir=$T/etc,workdir=$T/work" /etc
  mount -t overlay overlay -o "lowerdir=/opt,upperdir=$T/.opt/upper,workdir=$T/.opt/work" /opt
  mount --bind "$T/lib" /var/lib
  mount --bind "$T/.log" /var/log
  mount -t tmpfs tmpfs /run
  rm -f /etc/resolv.conf; echo 'nameserver 127.0.0.53' >/etc/resolv.conf
  echo host >/proc/sys/kernel/hostname
  for hierarchy in $CGROUPS; do
    mkdir "$hierarchy/$NAME"
    case $hierarchy in */cpuset) for file in cpus mems; do cat "$hierarchy/cpuset.$file" >"$hierarchy/$NAME/cpuset.$file"; done; esac
    # runc is confused by a mount that another one covers.
    mount --bind "$hierarchy/$NAME" "$T/cgroup"; umount "$hierarchy"; mount --move "$T/cgroup" "$hierarchy"
  done
  ln -sf "$REPO/skiff" "$T/bin/skiff"
  ln -sf "$KUBECTL" "$T/bin/kubectl"
  ip link set lo up
  ip netns add router
  ip link add uplink up type veth peer name eth0 netns router
  ip address add 192.168.77.2/24 dev uplink
  ip route add default via 192.168.77.1
  ip -n router -batch - <<END
    link set lo up
    link set eth0 up
    address add 192.168.77.1/24 dev eth0
    address add 203.0.113.1/32 dev lo
END
  cut -d' ' -f1,5 /proc/self/mountinfo >"$T/mounts-at-boot"
  echo ready
  # As process 1, bash reaps orphans while it waits.
  cat <&0 & wait`;

/**
 * A machine for tests that need the default data directories or a reboot: its own processes, mounts, cgroups, network and
 * host name ("host"). Beyond its router, in the network namespace "router", lies 203.0.113.1.
 */
export class PrivateHost extends Host {
  readonly dir = mkdtempSync(join(tmpdir(), 'skiff-machine-'));
  readonly #env: NodeJS.ProcessEnv;
  readonly #scripts = new Set<ChildProcessWithoutNullStreams>();
  #holder: ChildProcessWithoutNullStreams | undefined;
  #init = '';

  protected constructor() {
    super();
    const kubectl = (process.env.PATH ?? '').split(':').map((dir) => join(dir, kubectlProgram));
    this.#env = {
      T: this.dir,
      NAME: basename(this.dir),
      CGROUPS: hierarchies.join(' '),
      REPO: join(import.meta.dirname, '../../..'),
      KUBECTL: kubectl.find(existsSync) ?? kubectlProgram,
      // Without root, `skiff up` would look for an engine.
      SKIFF_DRIVER: 'native',
      HOME: join(this.dir, 'home'),
      PATH: `${this.dir}/bin:${dirname(process.execPath)}:${process.env.PATH}:/usr/sbin:/sbin`,
    };
  }

  static async create(): Promise<PrivateHost> {
    const host = new PrivateHost();
    await host.boot();
    return host;
  }

  protected async boot(): Promise<void> {
    needs('whyNoContainers()');
    const namespaces = ['--net', '--uts', '--mount', '--pid', '--mount-proc', '--kill-child'];
    const holder = spawn('unshare', [...namespaces, 'bash', '-ec', `exec 2>&1; ${bootScript}`], { env: this.#env });
    // unshare reports its own failure on standard error.
    const ended = once(holder, 'close').then(([code]) => `exit code ${code}`);
    const output = String(await Promise.race([once(holder.stdout, 'data'), once(holder.stderr, 'data'), ended]));
    if (output !== 'ready\n') throw new Error(`cannot create a private host: ${output}`);
    this.#holder = holder;
    this.#init = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8').trim();
  }

  /** The ID of its process 1, by which `ip` can name its network namespace. */
  get initPid(): string {
    return this.#init;
  }

  get isOn(): boolean {
    return this.#holder !== undefined;
  }

  /** Starts a bash script in `dir`. */
  spawn(script: string): ChildProcessWithoutNullStreams {
    const args = ['--target', this.#init, '--net', '--uts', '--mount', '--pid', 'bash', '-ec', `cd "$T"; ${script}`];
    const child = spawn('nsenter', args, { env: this.#env });
    child.stdin.on('error', () => {});
    this.#scripts.add(child.once('exit', () => this.#scripts.delete(child)));
    return child;
  }

  attempt(script: string, input?: string | Buffer): Promise<CommandResult> {
    return resultOf(this.spawn(script), input);
  }

  /** The processes, links, routes, rules, cgroups, mounts and run directories that a cluster could leave behind. */
  kernelState(): Promise<string> {
    return this.sh(`
      ps -eo args | grep -E '[s]kiff|[c]ontainerd|[p]ause|[r]egistry serve|[h]ttpd -f -p 8080|(ip|nft) .*[m]onitor' | grep -v 'bash -ec' || true
      ip -o link | cut -d: -f2; ip -4 route; ip -6 route; nft --stateless list ruleset; cat /proc/sys/net/ipv4/ip_forward
      find /sys/fs/cgroup -maxdepth 2 -name 'skiff*'
      cut -d' ' -f1,5 /proc/self/mountinfo | grep -vxFf mounts-at-boot || true; ls -d /run/skiff* 2>/dev/null || true`);
  }

  /** Cuts the power: every process, mount, namespace and cgroup is gone, and /run is empty. */
  async powerOff(): Promise<void> {
    const holder = this.#holder;
    if (!holder) return;
    // Process 1 exits only after all others have.
    process.kill(Number(this.#init), 'SIGKILL');
    // nsenter stops itself when its child is stopped, and must run again to reap it.
    for (const script of this.#scripts) script.kill('SIGCONT');
    await once(holder, 'exit');
    this.#holder = undefined;
    const cgroups = hierarchies.map((hierarchy) => join(hierarchy, basename(this.dir)));
    execFileSync('find', [...cgroups, '-depth', '-type', 'd', '-delete']);
  }

  async reboot(): Promise<void> {
    await this.powerOff();
    await this.boot();
  }

  async remove(): Promise<void> {
    await this.powerOff();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

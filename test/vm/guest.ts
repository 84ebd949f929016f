import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../support/eventually.ts';
import { type CommandResult, Host } from '../support/hosts/host.ts';
import { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { type GuestImage, guestImage } from './guest-image.ts';

const SSH_PORT = 2222;
/** Emulation is about 30 times slower than the host. */
export const SLOW = { withinMs: 1_500_000 };

const MACHINES = {
  amd64: { program: 'qemu-system-x86_64', machine: 'pc', cpu: 'Nehalem', serialPort: 'ttyS0' },
  // This processor has 16K pages, and no pointer authentication, which is slow to emulate.
  arm64: { program: 'qemu-system-aarch64', machine: 'virt', cpu: 'cortex-a76', serialPort: 'ttyAMA0' },
};

/**
 * A Debian virtual machine under QEMU's software emulation, reached over SSH. QEMU runs in a network namespace with no
 * way out, and writes to the disk are discarded when it ends.
 */
export class Guest extends Host {
  readonly namespace: NetworkNamespace;
  readonly #dir: string;
  readonly #image: GuestImage;
  readonly #qemu: ChildProcess;

  private constructor(namespace: NetworkNamespace, image: GuestImage, dir: string, dataDisk: string) {
    super();
    this.namespace = namespace;
    this.#dir = dir;
    this.#image = image;
    this.#qemu = namespace.spawn(
      MACHINES[image.architecture].program,
      qemuArgs(image, dataDisk, join(this.#dir, 'console.log')),
    );
    this.#qemu.stderr?.pipe(process.stderr);
  }

  /** `dir` is scratch space on the host. The image file `dataDisk` becomes /dev/vdb. */
  static async boot(dir: string, dataDisk: string, image = guestImage()): Promise<Guest> {
    const guest = new Guest(await NetworkNamespace.create(`skiff-vm-${process.pid}`), image, dir, dataDisk);
    try {
      await guest.#waitForBoot('');
      return guest;
    } catch (error) {
      const { console } = guest;
      await guest.remove();
      throw new Error(`the guest did not boot:\n${console.slice(-4000)}`, { cause: error });
    }
  }

  /** What the kernel and systemd have printed on the serial port. */
  get console(): string {
    return readFileSync(join(this.#dir, 'console.log'), { encoding: 'utf8', flag: 'a+' });
  }

  /** Runs a shell script as root in a login session. */
  attempt(script: string, input?: string | Buffer): Promise<CommandResult> {
    return this.#ssh([], `set -e\n${script}`, input);
  }

  async write(path: string, content: string | Buffer): Promise<void> {
    await this.sh(`mkdir -p "$(dirname ${path})"; cat >${path}`, content);
  }

  /** Makes a port of the guest's loopback the same port in the namespace (-R: the reverse), until the next logout or reboot. */
  async forward(port: number, direction: '-L' | '-R' = '-L'): Promise<void> {
    await this.sh('true');
    const { code, stderr } = await this.#ssh(['-O', 'forward', direction, `127.0.0.1:${port}:127.0.0.1:${port}`], '');
    if (code !== 0) throw new Error(`cannot forward port ${port}: ${stderr}`);
  }

  /** Ends the login session. The next command starts another. */
  async logOut(): Promise<void> {
    await this.#ssh(['-O', 'exit'], '');
  }

  /** Runs a command that restarts the machine, and waits until it is back. */
  async reboot(command = 'systemctl reboot'): Promise<void> {
    const before = await this.#bootId();
    await this.attempt(command);
    await this.#waitForBoot(before);
  }

  async remove(): Promise<void> {
    await this.logOut();
    if (this.#qemu.kill('SIGKILL')) await once(this.#qemu, 'exit');
    await this.namespace.remove();
  }

  #bootId(): Promise<string> {
    return this.sh('cat /proc/sys/kernel/random/boot_id');
  }

  async #waitForBoot(previousId: string): Promise<void> {
    await eventually(async () => {
      // The lock file of pam_nologin goes once logind can register the session.
      await this.sh('test ! -e /run/nologin');
      if ((await this.#bootId()) === previousId) throw new Error('the guest has not restarted');
    }, SLOW);
  }

  #ssh(flags: readonly string[], command: string, input?: string | Buffer): Promise<CommandResult> {
    const options = Object.entries({
      BatchMode: 'yes',
      StrictHostKeyChecking: 'no',
      UserKnownHostsFile: '/dev/null',
      LogLevel: 'ERROR',
      ConnectTimeout: 120,
      ServerAliveInterval: 60,
      // A key exchange takes seconds under emulation.
      ControlMaster: 'auto',
      ControlPersist: 'yes',
      ControlPath: join(this.#dir, 'ssh'),
    }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
    const target = ['-F', 'none', '-i', this.#image.sshKey, '-p', String(SSH_PORT), 'root@127.0.0.1'];
    const args = [...options, ...flags, ...target, ...(command ? [command] : [])];
    return this.namespace.run('ssh', args, { input, timeoutMs: SLOW.withinMs });
  }
}

function qemuArgs({ architecture, disk, kernel, initrd }: GuestImage, dataDisk: string, consoleFile: string): string[] {
  const { machine, cpu, serialPort } = MACHINES[architecture];
  const options = {
    accel: 'tcg',
    // The guest's clock counts 2 ns per instruction, so its timeouts hold however slow or busy the host is.
    icount: 'shift=1',
    machine,
    cpu,
    smp: '1',
    m: '3G',
    display: 'none',
    serial: `file:${consoleFile}`,
    kernel,
    initrd,
    append: `root=/dev/vda rw console=${serialPort} loglevel=3 mitigations=off init_on_alloc=0`,
    nic: `user,model=virtio-net-pci,restrict=on,ipv6=off,hostfwd=tcp:127.0.0.1:${SSH_PORT}-:22`,
    device: 'virtio-rng-pci',
  };
  const drives = [disk, dataDisk].flatMap((file) => ['-drive', `file=${file},format=raw,if=virtio,snapshot=on`]);
  return ['-nodefaults', ...drives, ...Object.entries(options).flatMap(([name, value]) => [`-${name}`, value])];
}

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../support/eventually.ts';
import { writeFiles } from '../support/grid-fixture.ts';
import type { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { cachedDebianPackages } from '../support/hosts/programs/containerd-packages.ts';

/** Unpacks Debian 12's BOINC 7.20 and the libraries that curl and Chromium do not bring. Returns the root folder. */
export const unpackBoinc = (): string =>
  dirname(cachedDebianPackages('boinc-7', ['libboinc7', 'libxss1', 'boinc-client'], 'bookworm'));

/** Debian 13's BOINC 8, with the newer C and C++ libraries that it needs. */
export const unpackBoinc8 = (): string =>
  dirname(
    cachedDebianPackages('boinc-8', ['libboinc7t64', 'libxss1', 'boinc-client', 'libc6', 'libstdc++6'], 'trixie'),
  );

/** Starts a program through its root's own dynamic linker, if that has one. */
export function commandIn(root: string, program: string): string[] {
  const folders = readdirSync(join(root, 'usr/lib')).map((name) => join(root, 'usr/lib', name));
  const libraries = folders.filter((folder) => folder.endsWith('-linux-gnu')).join(':');
  const linker = readdirSync(libraries).find((name) => name.startsWith('ld-linux'));
  const start = linker
    ? [join(libraries, linker), '--library-path', libraries]
    : ['env', `LD_LIBRARY_PATH=${libraries}`];
  return [...start, join(root, 'usr/bin', program)];
}

/** The first two keep the client from contacting its makers and a search engine. */
const config = (altPlatform: string, options: string) => `<cc_config><options>
<no_info_fetch>1</no_info_fetch>
<dont_contact_ref_site>1</dont_contact_ref_site>
<allow_multiple_clients>1</allow_multiple_clients>
<skip_cpu_benchmarks>1</skip_cpu_benchmarks>
<no_gpus>1</no_gpus>
<no_priority_change>1</no_priority_change>
<ncpus>1</ncpus>
${altPlatform && `<alt_platform>${altPlatform}</alt_platform>`}
${options}
</options></cc_config>
`;

/** By default it pauses while other programs use the CPU. */
const PREFERENCES = `<global_preferences>
<suspend_cpu_usage>0</suspend_cpu_usage>
<run_if_user_active>1</run_if_user_active>
<run_on_batteries>1</run_on_batteries>
</global_preferences>
`;

/** What a client's data directory needs before its first start. */
export const clientFiles = (altPlatform = '', options = '') => ({
  'cc_config.xml': config(altPlatform, options),
  'global_prefs_override.xml': PREFERENCES,
  'gui_rpc_auth.cfg': 'test',
});

let nextPort = 31_416;

/** The stock client, in a network namespace with no way out. */
export class BoincClient {
  log = '';
  readonly #namespace: NetworkNamespace;
  readonly #root: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #port = String(nextPort++);
  readonly #child: ChildProcess;

  /**
   * `path` goes before the PATH of its tasks. The folder `systemStore` replaces /etc/ssl/certs for this client alone.
   * `options` are more elements for cc_config.xml. With `stockDelays`, it backs off as a volunteer's does.
   */
  constructor(
    namespace: NetworkNamespace,
    root: string,
    dir: string,
    { ca = '', path = '', systemStore = '', altPlatform = '', options = '', stockDelays = false } = {},
  ) {
    this.#namespace = namespace;
    this.#root = root;
    this.#env = { PATH: [path, '/usr/bin:/bin'].filter(Boolean).join(':') };
    writeFiles(dir, { ...clientFiles(altPlatform, options), ...(ca && { 'ca-bundle.crt': ca }) });
    // Shorter than its backoffs of minutes after a failed request.
    const retries = ['sched', 'pers'].flatMap((kind) => [
      `--${kind}_retry_delay_min`,
      '2',
      `--${kind}_retry_delay_max`,
      '5',
    ]);
    const args = ['--dir', dir, '--gui_rpc_port', this.#port, ...(stockDelays ? [] : retries)];
    const withStore = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /etc/ssl/certs && exec "$@"', systemStore];
    const [command = '', ...rest] = [...(systemStore ? withStore : []), ...commandIn(root, 'boinc'), ...args];
    this.#child = namespace.spawn(command, rest, this.#env);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk) => {
        this.log += chunk;
      });
    }
  }

  /** Runs boinccmd, once the client listens. */
  command(...args: string[]): Promise<string> {
    const [command = '', ...start] = commandIn(this.#root, 'boinccmd');
    const all = [...start, '--host', `127.0.0.1:${this.#port}`, '--passwd', 'test', ...args];
    return eventually(async () => {
      const { code, stdout, stderr } = await this.#namespace.run(command, all, {
        env: this.#env,
      });
      if (code !== 0) throw new Error(`boinccmd ${args[0]}: ${stdout}${stderr}\n${this.log}`);
      return stdout;
    });
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    if (this.#child.kill(signal)) await once(this.#child, 'exit');
  }
}

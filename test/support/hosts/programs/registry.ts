import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { eventually } from '../../eventually.ts';
import { needs } from '../../needs.ts';
import { testServerCertificate } from '../../x509-testing.ts';
import type { NetworkNamespace } from '../network-namespace.ts';
import { busyboxImage } from '../workloads/busybox-image.ts';

export const username = 'puller';
export const password = 'test:password';
/** bcrypt (cost 4) of `password`: docker-registry accepts no other hash. */
export const passwordHash = '$2b$04$abcdefghijklmnopqrstuufGXHTMKYaadAKs4GKHKkTM.Iy2uVar2';

export interface TestRegistry {
  /** HOST:PORT. By default not loopback, for which containerd skips TLS verification. */
  readonly host: string;
  /** A busybox image that is already pushed. */
  readonly image: string;
  readonly caFile: string;
  /** Pushes an OCI archive as REPOSITORY:TAG and returns the full image name. */
  push(archive: string, name: string): Promise<string>;
  /** A dockerconfigjson Secret manifest. `key` is the entry's key under `auths`. */
  pullSecret(name: string, overrides?: { readonly key?: string; readonly password?: string }): object;
  signal(name: NodeJS.Signals): void;
  stop(): Promise<void>;
}

/**
 * Starts Debian's docker-registry inside a network namespace, with a password and its own CA, or with neither
 * (`plainHttp`). Needs docker-registry and skopeo.
 */
export async function startRegistry(
  namespace: NetworkNamespace,
  { port = 5443, plainHttp = false, address = namespace.address } = {},
): Promise<TestRegistry> {
  needs("whyNoProgram('docker-registry')", "whyNoProgram('skopeo')");
  const dir = mkdtempSync(join(tmpdir(), 'skiff-registry-'));
  const file = (name: string, content: string) => {
    writeFileSync(join(dir, name), content);
    return join(dir, name);
  };
  const host = `${address}:${port}`;
  const { cert, key, ca } = testServerCertificate({ ips: [address] });
  const caFile = file('ca.crt', ca);
  const tls = { certificate: file('server.pem', cert), key: file('server-key.pem', key) };
  const auth = { htpasswd: { realm: 'test', path: file('htpasswd', `${username}:${passwordHash}\n`) } };
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: join(dir, 'storage') } },
    ...(plainHttp ? { http: { addr: host } } : { http: { addr: host, tls }, auth }),
  };
  const env = { PATH: process.env.PATH, HOME: dir };
  const server = namespace.spawn('docker-registry', ['serve', file('config.yml', JSON.stringify(config))], env);
  server.stdout?.resume();
  server.stderr?.resume();

  const access = plainHttp
    ? ['--dest-tls-verify=false']
    : [`--dest-cert-dir=${dir}`, `--dest-creds=${username}:${password}`];
  const push = async (archive: string, name: string) => {
    const args = ['copy', '--quiet', ...access, `oci-archive:${archive}`, `docker://${host}/${name}`];
    const { code, stderr } = await namespace.run('skopeo', args, { env });
    if (code !== 0) throw new Error(`skopeo copy to ${host}: ${stderr}`);
    return `${host}/${name}`;
  };
  const stop = async () => {
    await kill(server);
    rmSync(dir, { recursive: true, force: true });
  };

  // The marker gives the image an ID of its own, so a node cannot mistake it for the busybox that tests load.
  const archive = await busyboxImage(undefined, host);
  try {
    const image = await eventually(() => push(archive, 'team/busybox:1'));
    const pullSecret: TestRegistry['pullSecret'] = (name, overrides = {}) => {
      const auths = { [overrides.key ?? host]: { username, password: overrides.password ?? password } };
      const stringData = { '.dockerconfigjson': JSON.stringify({ auths }) };
      return {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name },
        type: 'kubernetes.io/dockerconfigjson',
        stringData,
      };
    };
    return { host, image, caFile, push, pullSecret, signal: (name) => server.kill(name), stop };
  } catch (error) {
    await stop();
    throw error;
  } finally {
    rmSync(dirname(archive), { recursive: true });
  }
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

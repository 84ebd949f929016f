// Debian's Squid, with a password and a CA of its own, as the only way to a registry and to S3 storage.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { testServerCertificate } from '../../x509-testing.ts';
import { toolPath } from '../requirements.ts';
import { busyboxImage } from '../workloads/busybox-image.ts';
import { cachedDebianPackages } from './containerd-packages.ts';

export const minio = toolPath('minio/bin/minio');
export const PROXY_PORT = 3128;
/** Part of the password, which also has a character that needs encoding. */
export const PROXY_SECRET = 'never-shown';

/** Its base comes over HTTPS, and its step uses plain HTTP. */
export const BUILD = `mkdir -p app
  printf 'FROM docker.io/library/busybox:base\\nRUN wget -O /greeting http://files.test/greeting\\n' >app/Dockerfile
  skiff image build -t app:1 app`;

export const REPOSITORY = 's3:https://storage.test:9000/backups/site --password-file password --credentials-file keys';
export const SET_UP_BACKUPS = `printf 'AWS_ACCESS_KEY_ID=skiff\\nAWS_SECRET_ACCESS_KEY=storage-key\\n' >keys
  skiff backup setup ${REPOSITORY}`;

const NAMES = ['registry-1.docker.io', 'storage.test', 'files.test'];
const PACKAGES = ['squid-openssl', 'squid-common', 'squid-langpack', 'libecap3', 'libltdl7'];

const squidConfig = (usr: string, dir: string, address: string) => `
http_port ${address}:${PROXY_PORT} ssl-bump tls-cert=${dir}/ca.crt tls-key=${dir}/ca.key generate-host-certificates=on
sslcrtd_program ${usr}/lib/squid/security_file_certgen
ssl_bump bump all
tls_outgoing_options cafile=${dir}/origin.crt
auth_param basic program ${usr}/lib/squid/basic_ncsa_auth ${dir}/passwords
acl staff proxy_auth REQUIRED
acl known dstdomain -n ${NAMES.join(' ')}
http_access deny !staff
http_access allow known
http_access deny all
hosts_file ${dir}/hosts
dns_nameservers 127.0.0.1
pinger_enable off
cache deny all
max_filedescriptors 1024
visible_hostname proxy.test
cache_effective_user nobody
pid_filename none
access_log stdio:${dir}/log/access.log
cache_log ${dir}/log/cache.log
mime_table /dev/null
icon_directory ${usr}/share/squid/icons
error_directory ${usr}/share/squid-langpack/templates
unlinkd_program ${usr}/lib/squid/unlinkd
`;

/** The servers listen only on the proxy's loopback, and only the proxy knows their names. */
const startScript = (usr: string, dir: string, address: string, archive: string) => `cd ${dir}
  exec 3>&1 >start.log 2>&1
  mount -t tmpfs tmpfs /dev/shm
  mkdir -m 777 log
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=company -keyout ca.key -out ca.crt
  echo "staff:$(openssl passwd -apr1 ${PROXY_SECRET}/1)" >passwords
  MINIO_ROOT_USER=skiff MINIO_ROOT_PASSWORD=storage-key MINIO_UPDATE=off MINIO_BROWSER=off HOME=${dir} \\
    ${minio} server --address 127.0.0.1:9000 --certs-dir . s3 &
  docker-registry serve registry.yml &
  busybox httpd -f -p 127.0.0.1:80 &
  LD_LIBRARY_PATH=${usr}/lib/$(uname -m)-linux-gnu ${usr}/sbin/squid -N -f squid.conf &
  for url in https://127.0.0.1 https://127.0.0.1:9000 ${address}:${PROXY_PORT}; do
    curl -ks --noproxy '*' --retry 60 --retry-delay 1 --retry-connrefused -o /dev/null $url
  done
  for tag in 1.36 base later; do
    skopeo copy --quiet --dest-tls-verify=false oci-archive:${archive} docker://127.0.0.1:443/library/busybox:$tag
  done
  echo ready >&3
  read -r _`;

/** `spawn` runs a shell command in the closed network namespace that has `address`. */
export async function startCompanyNetwork(spawn: (command: string) => ChildProcessWithoutNullStreams, address: string) {
  const usr = cachedDebianPackages('squid', PACKAGES, 'bookworm');
  const [dir, archive] = [mkdtempSync(join(tmpdir(), 'skiff-company-')), await busyboxImage()];
  chmodSync(dir, 0o755);
  const { cert, key, ca } = testServerCertificate({ dns: NAMES, ips: ['127.0.0.1'] });
  const files = {
    'public.crt': cert,
    'private.key': key,
    'origin.crt': ca,
    greeting: 'hello\n',
    // An empty apt repository.
    Packages: '',
    hosts: `127.0.0.1 ${NAMES.join(' ')}\n`,
    'squid.conf': squidConfig(usr, dir, address),
    'start.sh': startScript(usr, dir, address, archive),
    'registry.yml': JSON.stringify({
      version: '0.1',
      storage: { filesystem: { rootdirectory: 'images' } },
      http: { addr: '127.0.0.1:443', tls: { certificate: 'public.crt', key: 'private.key' } },
    }),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  const read = (name: string) => readFileSync(join(dir, name), 'utf8');
  // The servers end with the script, and that with its input.
  const child = spawn(`unshare --pid --kill-child --mount-proc bash -e ${dir}/start.sh`);
  const exited = once(child, 'exit');
  await Promise.race([once(child.stdout, 'data'), exited]);
  rmSync(dirname(archive), { recursive: true });
  if (child.exitCode !== null) throw new Error(`the company network did not start:\n${read('start.log')}`);
  return {
    url: `http://staff:${PROXY_SECRET}%2F1@${address}:${PROXY_PORT}`,
    caFile: join(dir, 'ca.crt'),
    /** One line for each request, also for those inside TLS. */
    log: () => read('log/access.log'),
    async stop() {
      child.stdin.end();
      await exited;
      rmSync(dir, { recursive: true });
    },
  };
}

export type CompanyNetwork = Awaited<ReturnType<typeof startCompanyNetwork>>;

// What differs between backups in files and in a repository.
import type { Host } from '../support/hosts/host.ts';
import { toolPath } from '../support/hosts/requirements.ts';
import { Disk, type NativeSite, type Site } from './site.ts';

export interface Listed {
  /** The argument of `list` and `verify`: an ID or a file. */
  readonly id: string;
  readonly isGood: boolean;
}

export interface Destination {
  readonly disk: Disk;
  /** The command that takes a backup. Only a file has a `name`. */
  create(name: string): string;
  /** The start of a command that restores one. */
  restore(id: string): string;
  /** The flags with which a new machine finds it. */
  readonly access: string;
  /** Newest first. */
  list(limit?: number): Promise<Listed[]>;
  /** Sets the retention. A file has none, but a backup of the same name replaces it. */
  keep(last: number): Promise<unknown>;
  /** The files with a backup's data, or with that of one volume. The largest comes first. */
  files(id: string, volume?: string): Promise<string[]>;
}

interface Summary {
  readonly id: string;
  readonly gaps: number;
  readonly volumes: readonly { readonly isConsistent: boolean }[];
}

const isGood = ({ gaps, volumes }: Summary) => gaps === 0 && volumes.every(({ isConsistent }) => isConsistent);
const lines = (text: string) => text.split('\n').filter(Boolean);

export function fileDestination({ operator, target }: Site): Destination {
  return {
    disk: target,
    access: '',
    create: (name) => `skiff backup create ${target.path}/${name}.tar.gz`,
    restore: (id) => `skiff restore ${id}`,
    files: async (id) => [id],
    keep: async () => {},
    async list(limit) {
      const listed: Listed[] = [];
      for (const id of lines((await operator.attempt(`ls -t ${target.path}/*.tar.gz*`)).stdout).slice(0, limit)) {
        const { stdout } = await operator.attempt(`skiff backup list ${id} -o json`);
        listed.push({ id, isGood: stdout !== '' && isGood(JSON.parse(stdout)) });
      }
      return listed;
    },
  };
}

async function setUp(operator: Host, disk: Disk, repository: string): Promise<Destination> {
  await operator.sh(`skiff backup setup ${repository} --schedule @yearly --keep last=20`);
  return {
    disk,
    access: `--repository ${repository}`,
    create: () => 'skiff backup create',
    restore: (id) => `skiff restore --backup ${id}`,
    async files(_, volume = '') {
      const find = `find ${disk.path}/backups -type f -path '*${volume}*/data/*' -printf '%s %p\\n'`;
      return lines(await disk.host.sh(`${find} | sort -rn | cut -d' ' -f2`));
    },
    keep: (last) => operator.sh(`skiff backup setup --keep last=${last}`),
    async list(limit) {
      const all: Summary[] = JSON.parse(await operator.sh('skiff backup list -o json'));
      return all.slice(0, limit).map((one) => ({ id: one.id, isGood: isGood(one) }));
    },
  };
}

export const directoryRepository = ({ operator, target }: Site): Promise<Destination> =>
  setUp(operator, target, `${target.path}/backups --password-file password`);

export const minio = toolPath('minio/bin/minio');
export const S3_SECRET_KEY = 'not-for-nodes-0123';

export async function startMinio({ lan }: NativeSite): Promise<void> {
  await lan.gateway.sh(`export MINIO_ROOT_USER=skiff MINIO_ROOT_PASSWORD=${S3_SECRET_KEY} MINIO_UPDATE=off MINIO_BROWSER=off
    setsid ${minio} server --address 192.168.1.1:9000 --certs-dir certs s3 >>minio.log 2>&1 & echo $! >minio.pid
    until curl -sf --cacert certs/public.crt https://192.168.1.1:9000/minio/health/cluster; do kill -0 $!; sleep 0.2; done`);
}

/** MinIO on the site's gateway. The password, the keys and the CA are in the folder "access" there. */
export async function s3Repository(site: NativeSite): Promise<Destination> {
  const { gateway } = site.lan;
  const disk = await new Disk(gateway, 's3', `${gateway.dir}/s3`).format();
  await gateway.sh(`mkdir certs access
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -addext subjectAltName=IP:192.168.1.1 -keyout certs/private.key -out certs/public.crt
    cp certs/public.crt access/ca
    printf 'AWS_ACCESS_KEY_ID=skiff\\nAWS_SECRET_ACCESS_KEY=${S3_SECRET_KEY}\\n' >access/credentials`);
  await startMinio(site);
  const flags = ['password', 'credentials', 'ca'].map((name) => `--${name}-file ${gateway.dir}/access/${name}`);
  return setUp(site.operator, disk, `s3:https://192.168.1.1:9000/backups/site ${flags.join(' ')}`);
}

/** Overwrites 16 bytes. `offset` is a shell expression that may use the file's `size`. */
export async function damage({ host }: Disk, file: string, offset: string): Promise<void> {
  await host.sh(`size=$(stat -c %s ${file}); time=$(stat -c %y ${file})
    printf 'sixteen bad byte' | dd of=${file} bs=1 seek=$((${offset})) conv=notrunc; touch -d "$time" ${file}`);
}

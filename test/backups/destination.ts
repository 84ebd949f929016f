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
  read(file: string): Promise<Buffer>;
  write(file: string, bytes: Buffer): Promise<unknown>;
}

interface Summary {
  readonly id: string;
  readonly gaps: number;
  readonly volumes: readonly { readonly isConsistent: boolean }[];
}

const isGood = ({ gaps, volumes }: Summary) => gaps === 0 && volumes.every(({ isConsistent }) => isConsistent);
const lines = (text: string) => text.split('\n').filter(Boolean);

const onDisk = (disk: Disk): Pick<Destination, 'disk' | 'read' | 'write'> => ({
  disk,
  read: async (file) => Buffer.from(await disk.host.sh(`base64 ${file}`), 'base64'),
  // Files are listed by their times.
  write: (file, bytes) =>
    disk.host.sh(`test -e ${file} || exit 0; touch -r ${file} time; cat >${file}; touch -r time ${file}`, bytes),
});

export function fileDestination({ operator, target }: Site): Destination {
  return {
    ...onDisk(target),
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

async function listAll(operator: Host, limit?: number): Promise<Listed[]> {
  const all: Summary[] = JSON.parse(await operator.sh('skiff backup list -o json'));
  return all.slice(0, limit).map((one) => ({ id: one.id, isGood: isGood(one) }));
}

/** Files in the directory of the server's schedule, which names them. */
export async function scheduledFiles(site: Site): Promise<Destination> {
  const { operator, target } = site;
  await operator.sh(`skiff up --backup-interval 240h --backup-dir ${target.path}/files --backup-retention 20`);
  return {
    ...fileDestination(site),
    create: () => 'skiff backup create',
    keep: (last) => operator.sh(`skiff up --backup-retention ${last}`),
    list: (limit) => listAll(operator, limit),
  };
}

async function setUp(operator: Host, disk: Disk, repository: string): Promise<Destination> {
  await operator.sh(`skiff backup setup ${repository} --schedule @yearly --keep last=20`);
  return {
    ...onDisk(disk),
    access: `--repository ${repository}`,
    create: () => 'skiff backup create',
    restore: (id) => `skiff restore --backup ${id}`,
    async files(_, volume) {
      // After damage, a volume gets another repository.
      const root = volume
        ? `$(find ${disk.path}/backups -name '${volume}*' | sort | tail -n 1)`
        : `${disk.path}/backups`;
      const find = `find ${root} -type f -path '*/data/*' -printf '%s %p\\n'`;
      return lines(await disk.host.sh(`${find} | sort -rn | cut -d' ' -f2`));
    },
    keep: (last) => operator.sh(`skiff backup setup --keep last=${last}`),
    list: (limit) => listAll(operator, limit),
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
  // MinIO would notice a change to its own files, and refuse to serve the object.
  const rclone = (
    verb: string,
    file: string,
  ) => `rclone --ca-cert certs/public.crt --s3-provider Minio --s3-endpoint https://192.168.1.1:9000 \
    --s3-access-key-id skiff --s3-secret-access-key ${S3_SECRET_KEY} ${verb} :s3:${/backups\/.*\/\w{64}/.exec(file)?.[0]}`;
  return {
    ...(await setUp(site.operator, disk, `s3:https://192.168.1.1:9000/backups/site ${flags.join(' ')}`)),
    read: async (file) => Buffer.from(await gateway.sh(`set -o pipefail; ${rclone('cat', file)} | base64`), 'base64'),
    write: (file, bytes) => gateway.sh(rclone('rcat', file), bytes),
  };
}

/** A copy with 16 other bytes at each offset. */
export function damaged(bytes: Buffer, offsets: readonly number[]): Buffer {
  const copy = Buffer.from(bytes);
  for (const offset of offsets) copy.write('sixteen bad byte', Math.floor(offset));
  return copy;
}

// Debian has no Helm, so the container driver's image has none. Its server downloads one for the first HelmChart.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { extract } from 'tar-stream';
import { HelmError } from '../../kube/helm/helm.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { downloadFailure, downloadVerified, saveProgram } from '../../lib/net/proxy/download.ts';
import { goArchitecture } from '../../lib/process/go-architecture.ts';

const VERSION = 'v4.2.0';
const MAX_UNPACKED_BYTES = 256 << 20;

/** By destination, so that concurrent HelmCharts share a download. */
const running = new Map<string, Promise<void>>();

/** The path of Skiff's own Helm. Undefined without SKIFF_HELM_CACHE, which the node image sets. */
export async function downloadedHelm(env: NodeJS.ProcessEnv, arch: string = process.arch): Promise<string | undefined> {
  if (!env.SKIFF_HELM_CACHE) return undefined;
  const target = `linux-${goArchitecture(arch)}`;
  const file = join(env.SKIFF_HELM_CACHE, `${VERSION}-${target}`, 'helm');
  if (existsSync(file)) return file;
  const url = `${(env.SKIFF_HELM_MIRROR || 'https://get.helm.sh').replace(/\/+$/, '')}/helm-${VERSION}-${target}.tar.gz`;
  const download = async () =>
    saveProgram(file, await fileIn(await downloadVerified(url, '.sha256sum', env), `${target}/helm`));
  await getOrCreate(running, file, () => download().finally(() => running.delete(file))).catch((error: unknown) => {
    throw new HelmError(
      `Cannot download Helm from ${downloadFailure(url, error)}. Run "skiff up" with HTTPS_PROXY set, or restart the cluster with SKIFF_HELM_MIRROR set, or with an --image that has helm.`,
    );
  });
  return file;
}

async function fileIn(archive: Buffer, name: string): Promise<Buffer> {
  const tar = extract();
  tar.end(await promisify(gunzip)(archive, { maxOutputLength: MAX_UNPACKED_BYTES }));
  for await (const entry of tar) {
    if (entry.header.name === name && entry.header.type === 'file') return await buffer(entry);
    entry.resume();
  }
  throw new Error(`the archive has no ${name}`);
}

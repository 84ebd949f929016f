// The image commands of crictl, which scripts for kind run in a node. Debian has no crictl.
import { parseArgs } from 'node:util';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { CriClient } from '../../node/container-runtime/cri/client.ts';
import type { Image } from '../../node/container-runtime/cri/types.ts';

const OPTIONS = {
  quiet: { type: 'boolean', short: 'q' },
  output: { type: 'string', short: 'o', default: 'table' },
  'no-trunc': { type: 'boolean' },
} as const;

function imageTable(images: readonly Image[], hasFullIds = false): string[] {
  const rows = images.flatMap(({ id, repoTags, repoDigests, size }) =>
    (repoTags.length > 0 ? repoTags : [`${repoDigests[0]?.split('@')[0] ?? '<none>'}:<none>`]).map((name) => [
      ...name.split(/:(?=[^:]*$)/),
      hasFullIds ? id : id.replace('sha256:', '').slice(0, 13),
      `${(Number(size) / 1e6).toFixed(1)}MB`,
    ]),
  );
  const width = Math.max(0, ...rows.map(([name = '']) => name.length));
  return [['IMAGE', 'TAG', 'IMAGE ID', 'SIZE'], ...rows].map((row) =>
    row
      .map((cell, i) => cell.padEnd(i === 0 ? width : 17))
      .join('   ')
      .trimEnd(),
  );
}

/** Returns the lines of the output. */
export async function crictl([verb = '', ...args]: readonly string[]): Promise<string[]> {
  const isList = ['images', 'image', 'img'].includes(verb);
  if (!isList && !['pull', 'rmi', 'inspecti'].includes(verb))
    throw new ConfigurationError(
      'This crictl has only images, inspecti, pull and rmi. Use kubectl, or "ctr -n k8s.io".',
    );
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (!['table', 'json'].includes(values.output)) throw new ConfigurationError('--output must be table or json.');
  if (!isList && positionals.length === 0) throw new ConfigurationError(`"crictl ${verb}" needs an image.`);
  const cri = new CriClient(process.env.CONTAINERD_ADDRESS ?? '/run/containerd/containerd.sock');
  const act = async (name: string) => {
    if (verb === 'pull') return `Image is up to date for ${await cri.pullImage(name, undefined)}`;
    const status = await cri.imageStatus(name);
    if (!status) throw new ConfigurationError(`no such image ${name}`);
    if (verb === 'inspecti') return JSON.stringify({ status }, null, 2);
    await cri.removeImage(name);
    return `Deleted: ${name}`;
  };
  try {
    if (!isList) return await Promise.all(positionals.map(act));
    const [filter = ''] = positionals.filter((word) => word !== 'ls' && word !== 'list');
    const images = (await cri.listImages()).filter(({ repoTags }) => repoTags.join().includes(filter));
    if (values.output === 'json') return [JSON.stringify({ images }, null, 2)];
    return values.quiet ? images.map(({ id }) => id) : imageTable(images, values['no-trunc']);
  } finally {
    cri.close();
  }
}

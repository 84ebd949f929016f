// `load docker-image` and `load image-archive`
import { mkdtempSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { fileProblem } from '../../../lib/fs/text-file.ts';
import { type KindCluster, readRecord } from './clusters.ts';
import { type Output, warn } from './output.ts';
import { runSkiff } from './skiff.ts';

function checkNodes(cluster: KindCluster, selected: readonly string[], output: Output): void {
  const nodes = readRecord(cluster)?.nodes;
  if (!nodes) throw new ConfigurationError(`no nodes found for cluster "${cluster.name}"`);
  const unknown = selected.find((name) => !nodes.includes(name));
  if (unknown !== undefined) throw new ConfigurationError(`unknown node: "${unknown}"`);
  if (selected.length > 0 && nodes.some((name) => !selected.includes(name)))
    warn(output, '--nodes: the other nodes get the image too.');
}

export async function loadImages(
  cluster: KindCluster,
  images: readonly string[],
  nodes: readonly string[],
  output: Output,
): Promise<void> {
  checkNodes(cluster, nodes, output);
  // `skiff image load` would prefer a file of the same name.
  const cwd = mkdtempSync(join(tmpdir(), 'skiff-kind-'));
  try {
    for (const image of new Set(images)) {
      const missing = new ConfigurationError(`image: "${image}" not present locally`);
      if (/^[-./~]/.test(image)) throw missing;
      await runSkiff(cluster, ['image', 'load', image], output, { cwd }).catch((error: unknown) => {
        throw /no such image/.test(messageOf(error)) ? missing : error;
      });
      output.info(`Image: "${image}" loaded on all nodes.`);
    }
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/** An archive may be a pipe, which only this process can open. */
export async function loadArchives(
  cluster: KindCluster,
  files: readonly string[],
  nodes: readonly string[],
  output: Output,
): Promise<void> {
  checkNodes(cluster, nodes, output);
  for (const file of files) {
    await using archive =
      file === '/dev/stdin'
        ? undefined
        : await open(file).catch((error: unknown) => Promise.reject(new ConfigurationError(fileProblem(file, error))));
    await runSkiff(cluster, ['image', 'load', '-'], output, { stdin: archive?.fd ?? 0 });
  }
}

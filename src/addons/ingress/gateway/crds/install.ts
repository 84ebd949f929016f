import { createHash } from 'node:crypto';
import { customresourcedefinitions } from '../../../../kube/api/apiextensions/v1.gen.ts';
import { SHARED_CRD_MANAGER } from '../../../../kube/api/contracts/shared-crds.ts';
import { isAlreadyExists } from '../../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../../kube/client/client.ts';
import type { InstallOptions } from '../../../../kube/component-base/addon.ts';
import { waitUntilEstablished } from '../../../../kube/component-base/install-crds.ts';
import { SHARED_CRD_NOTE, shareCrd } from '../../../../kube/component-base/share-crd.ts';
import { isJsonObject } from '../../../../kube/schema/json/json.ts';
import { parseYaml } from '../../../../kube/schema/yaml/parse.ts';
import { readTextFile } from '../../../../lib/fs/text-file.ts';
import { downloadFailure } from '../../../../lib/net/proxy/download.ts';
import { BUNDLE_VERSION_ANNOTATION, GROUP } from '../api/resources.ts';
import { type Bundle, STANDARD_BUNDLE } from './bundle.ts';
import { download } from './download.ts';

const sha256 = (text: string) => createHash('sha256').update(text).digest('hex');
const offlineRemedy = ({ version }: Bundle) =>
  `pass standard-install.yaml of Gateway API ${version} with --from-file, or apply other CRDs with kubectl`;

/**
 * Creates the CRDs that are missing, after verifying all of them. Existing ones may be another controller's, or newer,
 * so they keep their schema. Returns lines for the user.
 */
export async function installCrds(
  client: Client,
  options: InstallOptions,
  bundle = STANDARD_BUNDLE,
): Promise<string[]> {
  const api = client.resource(customresourcedefinitions);
  const { items } = await api.list('', { metadataOnly: true });
  const versions = new Map(
    items.map(({ metadata }) => [metadata.name, metadata.annotations?.[BUNDLE_VERSION_ANNOTATION]]),
  );
  const names = Object.keys(bundle.checksums).map((resource) => ({ resource, name: `${resource}.${GROUP}` }));
  const missing = names.filter(({ name }) => !versions.has(name));
  const resources = missing.map(({ resource }) => resource);
  const documents = options.file
    ? fromFile(options.file, resources, bundle)
    : await Promise.all(resources.map((resource) => fromUpstream(resource, bundle, options)));
  for (const document of documents) {
    const { value } = parseYaml(document);
    if (!isJsonObject(value)) throw new Error('a CRD of the bundle is not an object');
    await api.create('', value, { fieldManager: SHARED_CRD_MANAGER }).catch((error: unknown) => {
      if (!isAlreadyExists(error)) throw error;
    });
  }
  for (const { name } of missing) await waitUntilEstablished(client, name, options.clock);
  for (const { name } of names) await shareCrd(client, 'gateway', name);
  const kept = names.filter(({ name }) => versions.has(name) && versions.get(name) !== bundle.version);
  return [
    missing.length > 0
      ? `Installed ${missing.length} of the ${names.length} CRDs of Gateway API ${bundle.version}.`
      : 'The Gateway API CRDs exist already.',
    ...(missing.length > 0 ? [SHARED_CRD_NOTE] : []),
    ...kept.map(({ name }) => `Kept the existing CRD ${name} (${versions.get(name) ?? 'no version'}).`),
  ];
}

async function fromUpstream(resource: string, bundle: Bundle, { env }: InstallOptions): Promise<string> {
  const url = `${bundle.url}/${GROUP}_${resource}.yaml`;
  const text = await download(url, env).catch((cause: unknown) => {
    throw new Error(`cannot download ${downloadFailure(url, cause)}; ${offlineRemedy(bundle)}`, { cause });
  });
  if (sha256(text) === bundle.checksums[resource]) return text;
  throw new Error(`${url} does not have the expected checksum, so nothing was installed; ${offlineRemedy(bundle)}`);
}

/** The release's standard-install.yaml concatenates the CRD files, each after a separator and comments. */
function fromFile(path: string, resources: readonly string[], bundle: Bundle): string[] {
  const text = readTextFile(path, '--from-file').replace(/\r\n?/g, '\n');
  const documents = text
    .split(/^---[ \t]*$/m)
    .map((part) => `${part.replace(/^(?:[ \t]*(?:#.*)?\n)*/, '').trimEnd()}\n`);
  const byChecksum = new Map(documents.map((document) => [sha256(document), document]));
  return resources.map((resource) => {
    const document = byChecksum.get(bundle.checksums[resource] ?? '');
    if (document !== undefined) return document;
    const cause = `${path} does not contain the unmodified CRD ${resource}.${GROUP} of ${bundle.version}`;
    throw new Error(`${cause}, so nothing was installed; ${offlineRemedy(bundle)}`);
  });
}

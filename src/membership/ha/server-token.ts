import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { secrets } from '../../api/core/v1.gen.ts';
import { rolebindings, roles } from '../../api/rbac/v1.gen.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { read } from '../../pki/key-pairs.ts';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import { readTextFile } from '../../utils/fs/text-file.ts';
import { publicKeyPin } from '../join/ca-pinning.ts';
import { ensureTokenBootstrapping } from '../join/cluster-info.ts';
import { type Flag, readFlagsFile, sharedFlagsFile } from '../join/shared-flags.ts';
import { createBootstrapToken, serverJoinGroup, type TokenOptions, withAdmin } from '../join/tokens.ts';
import { bundleName, formatServerToken, type JoinBundle, sealBundle, sharedPkiFiles } from './join-bundle.ts';

const MAX_TTL_MS = 86_400_000;
const namespace = 'kube-system';
const apiGroup = 'rbac.authorization.k8s.io';

/**
 * Uploads the shared credentials and flags, encrypted with a key that only the token contains, and returns the command
 * that joins a server. It reads the keys from the data directory: no API permission is enough to obtain them.
 */
export async function createServerToken(dataDir: string, options: TokenOptions): Promise<string> {
  if (options.ttl <= 0 || options.ttl > MAX_TTL_MS) {
    throw new ConfigurationError(
      'A server token gives access to the CA keys and must expire: set --ttl to 24h or less.',
    );
  }
  const paths = clusterPaths(dataDir);
  const shared = readFlagsFile(sharedFlagsFile(paths));
  if (!shared) {
    throw new ConfigurationError(
      `Several servers need etcd, and no server has run with --etcd-servers in ${paths.dataDir}. To move a cluster to etcd, use "skiff backup" and "skiff restore --etcd-servers".`,
    );
  }
  const bundle = collectBundle(paths.certificates, shared.flags ?? []);
  return withAdmin(dataDir, async (client, ca) => {
    await ensureTokenBootstrapping(client, shared.server, ca);
    const { id, token: bootstrapToken, owner } = await createBootstrapToken(client, serverJoinGroup, options);
    const token = { id, bootstrapToken, key: randomBytes(32) };
    const name = bundleName(token);
    // The garbage collector deletes these when the token expires or is deleted.
    const metadata = { name, ownerReferences: [owner] };
    await client.resource(secrets).create(namespace, { metadata, data: { bundle: sealBundle(bundle, token) } });
    await client.resource(roles).create(namespace, {
      metadata,
      rules: [{ apiGroups: [''], resources: ['secrets'], resourceNames: [name], verbs: ['get'] }],
    });
    await client.resource(rolebindings).create(namespace, {
      metadata,
      roleRef: { apiGroup, kind: 'Role', name },
      subjects: [{ apiGroup, kind: 'User', name: `system:bootstrap:${id}` }],
    });
    return `skiff server --join ${shared.server} --token ${formatServerToken(token)} --ca-cert-hash ${publicKeyPin(ca)}`;
  });
}

function collectBundle(pkiDir: string, flags: readonly Flag[]): JoinBundle {
  const pki: Record<string, string> = {};
  for (const name of sharedPkiFiles) {
    const text = read(join(pkiDir, name));
    if (text !== undefined) pki[name] = text;
  }
  const inline = (flag: Flag) =>
    flag.isFile ? { ...flag, value: readTextFile(flag.value ?? '', `--${flag.name}`) } : flag;
  return { pki, flags: flags.map(inline) };
}

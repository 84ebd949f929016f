// --host-path-alias: volumes that name a path of the node get another path of the host.
import { join, relative } from 'node:path';
import { isWithin } from '../../../lib/fs/mount-table.ts';
import type { NodePaths } from '../../../node/kubelet/exports.ts';
import type { HostPathAlias } from '../../config/node-values.ts';
import { normalized } from './host-paths.ts';

export function withAliases(inner: NodePaths, given: readonly HostPathAlias[]): NodePaths {
  if (given.length === 0) return inner;
  const aliases = given
    .map((alias) => ({ ...alias, nodePath: normalized(alias.nodePath) }))
    .sort((a, b) => a.nodePath.length - b.nodePath.length);
  const aliasOf = (written: string) => aliases.findLast(({ nodePath }) => isWithin(nodePath, normalized(written)));
  const onHost = (written: string) => {
    const alias = aliasOf(written);
    return alias ? join(alias.hostPath, relative(alias.nodePath, normalized(written))) : written;
  };
  return {
    locate: (written, use) => inner.locate(onHost(written), use),
    isReadOnly: (written) => aliasOf(written)?.readOnly ?? false,
    async locateSubPath(written, subPath) {
      const path = normalized(join(written, subPath));
      const alias = aliasOf(path);
      if (!alias || alias === aliasOf(written)) return inner.locateSubPath(onHost(written), subPath);
      return { root: alias.hostPath, rest: relative(alias.nodePath, path) };
    },
    companions(written, mount) {
      const path = normalized(written);
      // Agents that mount all of "/" must not leave mount points on the host.
      const below = aliases.filter(({ nodePath }) => path !== '/' && path !== nodePath && isWithin(path, nodePath));
      return [
        ...inner.companions(onHost(written), mount),
        ...below.map((alias) => ({
          hostPath: alias.hostPath,
          containerPath: relative(path, alias.nodePath),
          readOnly: alias.readOnly,
        })),
      ];
    },
    entryWithOwnMounts: (entry) => inner.entryWithOwnMounts(entry),
    forRuntime: (mount, covered, spare) => inner.forRuntime(mount, covered, spare),
    hostProc: () => inner.hostProc(),
  };
}

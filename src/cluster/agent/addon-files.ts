import type { NodeServices } from '../../component-base/addon.ts';
import { keepRotating, logFile } from '../../data-dir/log-files.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { makeDirectorySync } from '../../utils/fs/make-directory.ts';
import type { AgentContext } from './context.ts';

/** Where the add-ons of a node keep their files. */
export function addonFiles({
  paths,
  clock,
  log,
}: AgentContext): Pick<NodeServices, 'runDir' | 'clusterId' | 'logFile'> {
  const rotating = new Set<string>();
  return {
    runDir: paths.runDir,
    clusterId: paths.clusterId,
    logFile(name) {
      const file = logFile(paths, name);
      makeDirectorySync(paths.logs, 0o700);
      if (!rotating.has(file))
        keepRotating(file, clock, (error) => log.warn(`cannot rotate ${file}: ${messageOf(error)}`));
      rotating.add(file);
      return file;
    },
  };
}

// A cluster of the simulated driver is a server whose recorded command line has --simulated-nodes.
import { join } from 'node:path';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { readIfPresent, unlessErrno } from './files.ts';

export const serverRecordFile = (dataDir: string): string => join(dataDir, 'skiff-server.json');

/** It searches the text, so that a damaged record does not hand the directory to another driver. */
export function isSimulatedCluster(dataDir: string): boolean {
  const record = unlessErrno(['EACCES', 'ENOTDIR', 'EISDIR'], () => readIfPresent(serverRecordFile(dataDir)));
  return record?.includes('"--simulated-nodes') ?? false;
}

export function refuseSimulated(dataDir: string): void {
  if (!isSimulatedCluster(dataDir)) return;
  throw new ConfigurationError(
    `The cluster in ${dataDir} is simulated, and keeps its driver. Choose another --name or --data-dir for this.`,
  );
}

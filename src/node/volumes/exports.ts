// What other components may import from node/volumes.
export {
  beginCapture,
  type CaptureRequest,
  type CaptureResult,
  type CaptureWork,
  finishCapture,
  PAUSE_EXPIRED,
  readCaptured,
  readListIn,
} from './capture/capture.ts';
export { addChanges } from './capture/changes.ts';
export {
  type ClusterVolume,
  clusterVolumesOf,
  listClusterVolumes,
  podsUsingOnce,
  reread,
  titleOf,
  updateVolume,
  usersAmong,
} from './cluster-volumes.ts';
export { thawAbandoned, withPodsPaused } from './images/freeze.ts';
export { hostProblem } from './images/loop-devices.ts';
export { SizedPodVolumes } from './images/pod-volumes.ts';
export { startUpkeep } from './images/upkeep.ts';
export {
  defaultReserve,
  isGeneratedName,
  isVolumeName,
  KEPT_SUFFIX,
  PENDING_DIR,
  PENDING_ID_FILE,
  VolumeDirectory,
} from './images/volume-directory.ts';
export { dumpArguments, isSnapshotId, type LoadRequest, loadVolume, restoreVolume } from './restic/load.ts';
export {
  type Repository,
  type ResticOptions,
  requireProgram,
  runRestic,
  streamRestic,
  tailOf,
  tiedToParent,
} from './restic/run.ts';
export { IMAGE_FILE, type Saved, type SaveResult, saveStream, saveVolume } from './restic/save.ts';
export { watchForStall } from './restic/stall.ts';
export { describeWait, stopPods, waitingFor } from './stop-pods.ts';
export { inChunksOf } from './transfer/byte-reader.ts';
export { decodeImage } from './transfer/image-stream.ts';
export { hasNoFiles } from './transfer/inspect.ts';
export { type NodeAccess, NodeVolumes, type Workspace } from './transfer/node-volumes.ts';
export { CREATE_TAR, packTree, unpackTree } from './transfer/tree-stream.ts';
export { exportVolume, omittedFrom, rollbackLabel, userOf } from './transfer/volume-data.ts';

export const loadVolumesCommands = () => import('./commands.ts');
export const loadVolumesDeliver = () => import('./deliver.ts');
export const loadVolumesRequests = () => import('./images/requests.ts');
export const loadVolumesServe = () => import('./serve.ts');

// What other components may import from machine/container-driver.
export { buildForDriver } from './build.ts';
export { serveCalls } from './calls.ts';
export { type DriverCluster, driverCluster, ensureVolume, findContainer } from './container.ts';
export { copiesThrough, filesThrough, imagesThrough } from './driver-nodes.ts';
export { withImageArchive } from './engine-images.ts';
export { type VolumeSource, volumeSource } from './engine-volumes.ts';
export { execInNode, runningTarget, scratchPath } from './exec.ts';
export { forwarderStatus, startForwarder, stopForwarder } from './forwarder-control.ts';
export { copyKubeconfig, createHostDir } from './host-dir.ts';
export { down, reset, status } from './lifecycle.ts';
export { serveBuild } from './node-build.ts';
export { NodeLink, SERVICE_VERSION } from './node-link.ts';
export { nodeService } from './node-service.ts';
export { formatPort, type PublishedPort, probePort } from './ports.ts';
export { readableDirs, sharedPath, whyNotShared } from './project-dirs.ts';
export { chooseDriver, containerOnlyFlags, type DriverFlags } from './settings.ts';
export { compareImages, copyImages } from './shared-images.ts';
export { ENGINE_SOCKET, isShared, isWithin, mountProblem, nodePath } from './shared-paths.ts';
export { type DriverRequest, planCluster } from './up.ts';
export { volumeTarget } from './volume-target.ts';

export const loadDriverContainer = () => import('./container.ts');
export const loadDriverEngine = () => import('./engine.ts');
export const loadDriverEngineImages = () => import('./engine-images.ts');
export const loadDriverForwarder = () => import('./forwarder.ts');
export const loadDriverLifecycle = () => import('./lifecycle.ts');
export const loadDriverStdioTunnel = () => import('./stdio-tunnel.ts');
export const loadDriverUp = () => import('./up.ts');

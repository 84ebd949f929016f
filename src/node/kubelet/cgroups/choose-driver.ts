import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { CgroupDriverName } from '../../container-runtime/containerd/external.ts';
import { slicePath, systemdManagesCgroups } from '../../dataplane/systemd.ts';
import { CGROUP_MOUNT } from './cgroup-fs.ts';

export interface CgroupHost {
  readonly systemdManagesCgroups: boolean;
  /** The driver that created this node's cgroups, if it has any. */
  readonly driverInUse: CgroupDriverName | undefined;
}

/** `root` is the node's top cgroup: "/skiff". */
export function inspectCgroupHost(root: string): CgroupHost {
  const pods = join(root, 'kubepods');
  const exists = (path: string) => existsSync(join(CGROUP_MOUNT, path));
  return {
    systemdManagesCgroups: systemdManagesCgroups(),
    driverInUse: exists(pods) ? 'cgroupfs' : exists(slicePath(pods)) ? 'systemd' : undefined,
  };
}

/** Running containers cannot move to another driver, so a node keeps its own until it is stopped or rebooted. */
export function chooseCgroupDriver(host: CgroupHost, required?: CgroupDriverName): CgroupDriverName {
  const { driverInUse } = host;
  if (required === 'systemd' && !host.systemdManagesCgroups)
    throw new ConfigurationError(
      'The systemd cgroup driver needs systemd, D-Bus and cgroup v2. Use cgroupfs on this host: remove cgroupDriver from the kubelet configuration, and in an external runtime set SystemdCgroup = false (CRI-O: cgroup_manager = "cgroupfs").',
    );
  if (required && driverInUse && required !== driverInUse)
    throw new ConfigurationError(
      `This node runs with the ${driverInUse} cgroup driver. To change to ${required}, first stop the node and its pods; see --recreate-pods in "skiff help up".`,
    );
  return required ?? driverInUse ?? (host.systemdManagesCgroups ? 'systemd' : 'cgroupfs');
}

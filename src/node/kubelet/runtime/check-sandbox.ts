// The sandbox of the node's health check. It has no Pod, and no pod UID among its labels, so the rest of the kubelet ignores it.

import { randomUUID } from 'node:crypto';
import { type CriClient, ignoreNotFound } from '../../container-runtime/cri/client.ts';
import { labels as podLabels } from '../../container-runtime/cri/labels.ts';
import type { PodSandboxConfig } from '../../container-runtime/cri/types.ts';

const LABEL = 'skiff.dev/health-check';
const NAME = 'skiff-health-check';

type Remover = Pick<CriClient, 'listPodSandbox' | 'stopPodSandbox' | 'removePodSandbox'>;

interface Place {
  readonly cgroupParent: string;
  readonly hostNetwork: boolean;
}

const configOf = ({ cgroupParent, hostNetwork }: Place): PodSandboxConfig => ({
  metadata: { name: NAME, namespace: 'kube-system', uid: randomUUID(), attempt: 0 },
  hostname: hostNetwork ? '' : NAME,
  logDirectory: '',
  dnsConfig: { servers: [], searches: [], options: ['ndots:1'] },
  portMappings: [],
  labels: { [LABEL]: 'true' },
  annotations: {},
  linux: {
    cgroupParent,
    securityContext: {
      namespaceOptions: { network: hostNetwork ? 'NODE' : 'POD', ipc: 'POD', pid: 'CONTAINER' },
      supplementalGroups: [],
      privileged: false,
      seccomp: { profileType: 'RuntimeDefault' },
    },
    resources: {},
    overhead: {},
    sysctls: {},
  },
});

/** Starts a sandbox and removes it. Calls must not overlap. */
export async function checkSandbox(
  cri: Remover & Pick<CriClient, 'runPodSandbox' | 'podSandboxStatus'>,
  place: Place,
): Promise<void> {
  // If they cannot be removed, each check would add another.
  await removeCheckSandboxes(cri);
  try {
    const { state } = await cri.podSandboxStatus(await cri.runPodSandbox(configOf(place), ''));
    if (state !== 'SANDBOX_READY') throw new Error('its first process exited at once');
  } finally {
    // The next check reports a failure that lasts.
    await removeCheckSandboxes(cri).catch(() => {});
  }
}

/** Includes those that a killed agent has left. */
export async function removeCheckSandboxes(cri: Remover): Promise<void> {
  for (const { id, labels } of await cri.listPodSandbox({ labelSelector: { [LABEL]: 'true' } })) {
    // A user's pod can have any label.
    if (labels[podLabels.podUid]) continue;
    await cri.stopPodSandbox(id).catch(ignoreNotFound);
    await cri.removePodSandbox(id).catch(ignoreNotFound);
  }
}

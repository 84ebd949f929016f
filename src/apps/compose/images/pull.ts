// Pulls an image into every node. The kubelet does it, for a pod that cannot start, so this works for nodes on other
// machines too, and a private image stays closed to pods without its credentials.
import { randomUUID } from 'node:crypto';
import { EMULATED_ARCH_LABEL } from '../../../kube/api/contracts/emulation.ts';
import { nodes, type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodActive } from '../../../kube/api/helpers/pod-status.ts';
import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { objectName } from '../convert/manifest.ts';
import { PULL_POLICIES } from '../convert/pod.ts';
import type { Connection } from '../run/inventory.ts';
import { recordPull } from '../run/outdated-images.ts';
import type { PullRequest } from './decide.ts';
import { ensureNamespace, PULL_SECRET } from './pull-secret.ts';

const PULL_LABEL = 'compose.skiff.dev/pull';
const POLL_MS = 100;
const HINT_AFTER_MS = 60_000;
const DEADLINE_SECONDS = 3600;
const CONCURRENT_IMAGES = 4;
const NOBODY = 65_534;
const FAILURES = /^(Err|ImagePullBackOff|InvalidImageName|ImageInspectError|CreateContainer)/;

export interface PullOptions {
  /** Whether the project has the pull secret. */
  readonly hasCredentials: boolean;
  readonly quiet?: boolean;
}

/** Returns the reason for each request that failed. */
export async function pullImages(
  connection: Connection,
  requests: readonly PullRequest[],
  options: PullOptions,
): Promise<Map<PullRequest, string>> {
  const failures = new Map<PullRequest, string>();
  if (requests.length === 0) return failures;
  const { items } = await connection.client.resource(nodes).list('');
  const ready = items.filter(({ status }) => findCondition(status.conditions, 'Ready')?.status === 'True');
  if (ready.length === 0) throw new Error('no node is ready to pull images: see "kubectl get nodes"');
  await ensureNamespace(connection);
  await removeAbandoned(connection);
  const queue = [...requests];
  const work = async () => {
    for (let request = queue.shift(); request; request = queue.shift()) {
      const { emulated } = request;
      const able = ready.filter(({ metadata }) => !emulated || metadata.labels?.[EMULATED_ARCH_LABEL] === emulated);
      if (able.length === 0) throw new Error(`no node that emulates ${emulated} is ready: see "kubectl get nodes"`);
      const failure = await pullEverywhere(
        connection,
        request,
        able.map(({ metadata }) => metadata.name),
        options,
      );
      if (failure) failures.set(request, failure);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_IMAGES }, work));
  return failures;
}

type Outcome = { readonly imageId: string } | { readonly failure: string };

async function pullEverywhere(
  connection: Connection,
  request: PullRequest,
  nodeNames: readonly string[],
  { hasCredentials, quiet }: PullOptions,
): Promise<string | undefined> {
  const { image, policy } = request;
  const report = (status: 'Pulling' | 'Pulled') => {
    if (quiet || policy === 'never') return;
    connection.report(`${image}: ${status.toLowerCase()}`);
    connection.reportDocker?.(` Image ${image} ${status}`);
  };
  report('Pulling');
  const failures = await Promise.all(
    nodeNames.map(async (node) => {
      const outcome = await pullOn(connection, request, node, hasCredentials);
      if ('failure' in outcome) return nodeNames.length > 1 ? `node ${node}: ${outcome.failure}` : outcome.failure;
      if (policy === 'always') await recordPull(connection, image, node, outcome.imageId, request.emulated);
      return undefined;
    }),
  );
  const failure = failures.find(Boolean);
  if (!failure) report('Pulled');
  return failure;
}

async function pullOn(
  { client, clock, project, report }: Connection,
  { image, policy, emulated }: PullRequest,
  nodeName: string,
  hasCredentials: boolean,
): Promise<Outcome> {
  const [api, namespace] = [client.resource(pods), objectName(project)];
  const { metadata } = await api.create(namespace, {
    metadata: { generateName: 'skiff-pull-', labels: { [PULL_LABEL]: project } },
    spec: {
      nodeName,
      nodeSelector: emulated ? { [EMULATED_ARCH_LABEL]: emulated } : undefined,
      restartPolicy: 'Never',
      activeDeadlineSeconds: DEADLINE_SECONDS,
      tolerations: [{ operator: 'Exists' }],
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      imagePullSecrets: hasCredentials ? [{ name: PULL_SECRET }] : undefined,
      securityContext: { runAsNonRoot: true, runAsUser: NOBODY, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          name: 'pull',
          image,
          imagePullPolicy: PULL_POLICIES[policy],
          // No image has this file, so nothing of it runs.
          command: [`/${randomUUID()}`],
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        },
      ],
    },
  });
  const started = clock.now();
  const hint = `see "kubectl describe pod -n ${namespace} ${metadata.name}"`;
  try {
    for (let hintAt = started + HINT_AFTER_MS; ; await clock.sleep(POLL_MS)) {
      const outcome = outcomeOf(await api.get(namespace, metadata.name));
      if (outcome) return outcome;
      if (clock.now() > started + DEADLINE_SECONDS * 1000)
        return { failure: `not pulled within ${DEADLINE_SECONDS} s` };
      if (clock.now() < hintAt) continue;
      report(`${image}: still pulling; ${hint}`);
      hintAt = Number.POSITIVE_INFINITY;
    }
  } finally {
    await api.delete(namespace, metadata.name, { gracePeriodSeconds: 0 }).catch(unlessNotFound);
  }
}

function outcomeOf({ status }: Pod): Outcome | undefined {
  const [container] = status.containerStatuses ?? [];
  if (container?.imageID) return { imageId: container.imageID };
  const { reason = '', message = reason } = container?.state?.waiting ?? {};
  if (FAILURES.test(reason)) return { failure: message };
  return status.phase === 'Failed' ? { failure: status.message ?? 'its pod failed' } : undefined;
}

/** The finished pods of an interrupted command. */
async function removeAbandoned({ client, clock, project }: Connection): Promise<void> {
  const [api, namespace] = [client.resource(pods), objectName(project)];
  for (const pod of (await api.list(namespace, { labelSelector: `${PULL_LABEL}=${project}` })).items)
    if (!isPodActive(pod) && clock.now() - Date.parse(pod.metadata.creationTimestamp ?? '') > DEADLINE_SECONDS * 1000)
      await api.delete(namespace, pod.metadata.name).catch(unlessNotFound);
}

/** For `down`. */
export async function removePullPods({ client, project }: Connection): Promise<void> {
  const [api, namespace] = [client.resource(pods), objectName(project)];
  for (const { metadata } of (await api.list(namespace, { labelSelector: `${PULL_LABEL}=${project}` })).items)
    await api.delete(namespace, metadata.name).catch(unlessNotFound);
}

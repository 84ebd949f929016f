import { mutatingadmissionpolicies } from '../../../api/admissionregistration/v1.gen.ts';
import {
  type ClusterProfile,
  capacityProperty,
  clusterprofiles,
  isPaused,
  MANAGER,
  MANAGER_LABEL,
  READY,
  taintsOf,
} from '../../../api/contracts/federation/cluster-profile.ts';
import { type Placement, placements } from '../../../api/contracts/federation/placement.ts';
import { clusterpropagationpolicies, propagationpolicies } from '../../../api/contracts/federation/policies.ts';
import { findCondition } from '../../../api/machinery/conditions.ts';
import { isNotFound, isReason, unlessNotFound } from '../../../api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../../api/machinery/resource.ts';
import type { Client } from '../../../client/client.ts';
import { ADMISSION_POLICIES, HUB_NAMESPACE } from '../api/names.ts';

import { templatedeletions } from '../api/template-deletion.ts';
import { describeTemplate, type HeldChange, heldChanges } from './held-changes.ts';

export interface MemberStatus {
  readonly name: string;
  /** Ready, NotReady, Unreachable, or Unknown before the first probe and while the add-on is disabled. */
  readonly state: string;
  readonly paused: boolean;
  readonly message: string;
  readonly version: string;
  readonly nodes: string;
  readonly cpu: string;
  readonly memory: string;
  /** The number of templates with a copy here. */
  readonly objects: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly string[];
}

export interface FederationStatus {
  readonly members: readonly MemberStatus[];
  /** Templates that are not scheduled, or not applied somewhere. */
  readonly problems: readonly { readonly template: string; readonly message: string }[];
  readonly held: readonly HeldChange[];
}

function taintTexts(profile: ClusterProfile): readonly string[] {
  try {
    return taintsOf(profile).map(({ key, value, effect }) => `${key}${value ? `=${value}` : ''}:${effect}`);
  } catch {
    // The Ready condition says what is wrong.
    return ['<invalid>'];
  }
}

export function describeMembers(
  profiles: readonly ClusterProfile[],
  all: readonly Placement[],
): readonly MemberStatus[] {
  const own = profiles
    .filter(({ metadata }) => metadata.labels?.[MANAGER_LABEL] === MANAGER)
    .sort((a, b) => a.metadata.name.localeCompare(b.metadata.name));
  return own.map((profile): MemberStatus => {
    const { metadata, status } = profile;
    const ready = findCondition(status?.conditions, READY);
    const property = (name: 'nodes' | 'cpu' | 'memory') =>
      status?.properties?.find((one) => one.name === capacityProperty(name))?.value ?? '';
    return {
      name: metadata.name,
      state: ready?.status === 'True' ? 'Ready' : (ready?.reason ?? 'Unknown'),
      paused: isPaused(profile),
      message: ready?.message ?? '',
      version: status?.version?.kubernetes ?? '',
      nodes: property('nodes'),
      cpu: property('cpu'),
      memory: property('memory'),
      objects: all.filter(({ spec }) => spec.assignments?.some(({ cluster }) => cluster === metadata.name)).length,
      labels: Object.fromEntries(Object.entries(metadata.labels ?? {}).filter(([key]) => key !== MANAGER_LABEL)),
      taints: taintTexts(profile),
    };
  });
}

export async function federationStatus(hub: Client): Promise<FederationStatus> {
  const profiles = await hub.resource(clusterprofiles).list(HUB_NAMESPACE).catch(unlessNotFound);
  const list = async <T extends KubeObject>(type: ResourceType<T>, namespace = '') =>
    (await hub.resource(type).list(namespace).catch(unlessNotFound))?.items ?? [];
  const all = await list(placements);
  const problems = all.flatMap(({ spec: { template }, status }) =>
    (status?.conditions ?? [])
      .filter(({ message }) => message)
      .map(({ message }) => ({
        template: describeTemplate(template),
        message,
      })),
  );
  const members = describeMembers(profiles?.items ?? [], all);
  // A viewer may read Placements without these, and then sees only the held updates.
  const unlessForbidden = (error: unknown) => (isReason(error, 'Forbidden') ? [] : Promise.reject(error));
  const held = heldChanges(
    members.flatMap(({ name, paused }) => (paused ? name : [])),
    (
      await Promise.all(
        [propagationpolicies, clusterpropagationpolicies].map((type) => list(type).catch(unlessForbidden)),
      )
    ).flat(),
    all,
    await list(templatedeletions, HUB_NAMESPACE).catch(unlessForbidden),
  );
  // Disabling the add-on removes its admission policies. A user who may not read them gets no hint.
  const isDisabled = await hub
    .resource(mutatingadmissionpolicies)
    .get('', ADMISSION_POLICIES.cluster)
    .then(() => false, isNotFound);
  const message =
    'the federation add-on is disabled, so it is not probed or updated; run "skiff addon enable federation"';
  return {
    members: isDisabled ? members.map((one) => ({ ...one, state: 'Unknown', message })) : members,
    problems,
    held,
  };
}

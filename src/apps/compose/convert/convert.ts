import { stringify } from 'yaml';
import { configmaps, namespaces, persistentvolumeclaims, secrets } from '../../../kube/api/core/v1.gen.ts';
import { ComposeError, refuse, type Warn } from '../file/tree.ts';
import type { Content, Project, Service, Volume } from '../model/types.ts';
import { anonymousClaim, claimedVolumes, claimOnNode, namedClaim, renamedClaim } from './claims.ts';
import { type Group, groupServices } from './groups.ts';
import { type Manifest, manifest, objectName, resourceName } from './manifest.ts';
import { networkManifest, servicePolicies } from './networks.ts';
import { podTemplate } from './pod.ts';
import { proxyManifests } from './proxy.ts';
import { type NodeReplicas, replicaSlots } from './replicas.ts';
import {
  type Aliases,
  aliasesOf,
  aliasLabels,
  aliasManifests,
  checkPorts,
  containerDnsName,
  replicaManifests,
  serviceManifests,
} from './services.ts';
import { contentManifest, dataKey } from './storage.ts';
import { type Workload, workloadKind, workloadManifest } from './workload.ts';

export interface Reference extends Omit<Manifest, 'object'> {
  /** The key that a Secret or ConfigMap must have. */
  readonly key?: string;
}

export interface Application {
  readonly project: Project;
  readonly namespace: Manifest;
  /** Claims, Secrets, ConfigMaps, NetworkPolicies and Services. */
  readonly supporting: readonly Manifest[];
  readonly workloads: readonly Workload[];
  /** Objects that must exist already. */
  readonly external: readonly Reference[];
}

export const contentReference = (content: Content): Reference => ({
  type: content.kind === 'secret' ? secrets : configmaps,
  name: resourceName(content),
  at: content.at,
  key: dataKey(content),
});

/** Cluster state that is available to `up` but not to `convert`. */
export interface ClusterState {
  /** The nodes of each global service. */
  readonly nodes: ReadonlyMap<string, NodeReplicas>;
  /** Maps the name of an anonymous volume's first claim to that of its current claim. */
  readonly currentClaim: (name: string) => string;
  /** The node for a service's new volumes, if they must be beside those of other services. */
  readonly volumeNodes: ReadonlyMap<string, string>;
}

export function convertProject(
  project: Project,
  warn: Warn,
  blocked: Warn = refuse,
  cluster?: ClusterState,
): Application {
  const { name, services } = project;
  checkPorts(project, warn, blocked);
  const groups = groupServices(project, warn);
  const aliases = aliasesOf(project, warn);
  const all = <T>(of: (service: Service) => readonly T[]) => [...new Set(services.flatMap(of))];
  const volumes = all(claimedVolumes);
  const contents = all(({ files }) => files.map(({ content }) => content));
  const nodeOf = (volume: Volume) =>
    services.flatMap((one) => (claimedVolumes(one).includes(volume) && cluster?.volumeNodes.get(one.name)) || [])[0];
  const workloads = groups.flatMap((group) => workloadsOf(project, group, aliases, cluster, warn));
  // Only Skiff's DNS server knows the names of containers, so `convert` leaves them out.
  const containerName = (service: Service) =>
    cluster && service.deploy.replicas === 1 ? containerDnsName(name, service, 1) : undefined;
  const application = {
    project,
    namespace: manifest(
      namespaces,
      { project: name, name: objectName(name), at: { file: 'project name', line: 1, path: '' } },
      {},
    ),
    supporting: [
      ...volumes
        .filter(({ external }) => !external)
        .map((volume) => claimOnNode(namedClaim(name, volume), nodeOf(volume))),
      ...contents.flatMap((content) => (content.data ? contentManifest(name, content, content.data) : [])),
      ...services.flatMap((service) => proxyManifests(name, service)),
      ...all(({ networking }) => networking.networks).map((network) => networkManifest(name, network)),
      ...groups.flatMap(({ service }) => servicePolicies(name, service)),
      ...groups.flatMap((group) => serviceManifests(name, group, aliases, containerName(group.service))),
      ...(cluster ? workloads : []).flatMap((workload) => replicaManifests(name, workload)),
      ...aliasManifests(name, aliases),
    ],
    workloads,
    external: [
      ...volumes
        .filter(({ external }) => external)
        .map((volume) => ({ type: persistentvolumeclaims, name: resourceName(volume), at: volume.at })),
      ...contents.filter(({ external }) => external).map(contentReference),
    ],
  };
  checkNames(manifestsOf(application));
  return application;
}

function workloadsOf(
  { name: project, volumeGroups }: Project,
  group: Group,
  aliases: Aliases,
  cluster: ClusterState | undefined,
  warn: Warn,
): Workload[] {
  const kind = workloadKind(group, warn);
  const connected = volumeGroups.find(({ services }) => services.includes(group.service.name))?.services;
  const needsAffinity =
    connected?.some((name) => !group.members.some((member) => member.name === name)) && kind !== 'DaemonSet';
  // `up` places the volumes instead: pod affinity would strand a service whose volume is on another node already.
  const volumeGroup = !cluster && needsAffinity ? connected?.[0] : undefined;
  return replicaSlots(group, kind, cluster?.nodes.get(group.service.name)).map((slot) => {
    const claims: Manifest[] = [];
    const claimName = (owner: string, target: string) => {
      // As in Docker Compose, `volumes_from` shares the volumes of the other service's first replica.
      const replica = group.members.some(({ name }) => name === owner) ? slot.replica : 1;
      if (replica === undefined) return undefined;
      const first = anonymousClaim(project, { owner, target, replica }, group.service.at);
      const claim = cluster ? renamedClaim(first, cluster.currentClaim(first.name)) : first;
      claims.push(claimOnNode(claim, cluster?.volumeNodes.get(owner)));
      return claim.name;
    };
    const template = podTemplate(project, group, aliasLabels(group.service, aliases), {
      claimName,
      node: slot.node,
      volumeGroup,
    });
    return { ...group, ...slot, kind, template, claims };
  });
}

const EXTERNAL_TYPES = { volume: persistentvolumeclaims, secret: secrets, config: configmaps } as const;

/** Every object that the files call external, also if no enabled service uses it. */
export const declaredExternal = ({ external }: Project): Reference[] =>
  external.map((resource) => ({ type: EXTERNAL_TYPES[resource.kind], name: resourceName(resource), at: resource.at }));

export const keyOf = ({ type, name }: Pick<Reference, 'type' | 'name'>): string => `${type.kind} ${name}`;

/** Names that differ in Compose, such as "a_b" and "a-b", may be the same in Kubernetes. */
function checkNames(manifests: readonly Manifest[]): void {
  for (const [key, [first, second]] of Map.groupBy(manifests, keyOf))
    if (first && second)
      throw new ComposeError(second.at, `becomes the ${key}, as ${first.at.path} does: rename one of them`);
}

/** All objects but the namespace, in the order of their creation. */
export const manifestsOf = ({ project, supporting, workloads }: Application): Manifest[] => [
  ...supporting,
  ...new Map(workloads.flatMap(({ claims }) => claims).map((claim) => [claim.name, claim])).values(),
  ...workloads.map((workload) => workloadManifest(project.name, workload)),
];

export function toYaml(application: Application): string {
  // Kubernetes reads YAML 1.1, in which "yes" and "22:22" need quotes.
  const options = { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false } as const;
  return [application.namespace, ...manifestsOf(application)]
    .map(({ object }) => stringify(object, options))
    .join('---\n');
}

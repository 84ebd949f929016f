import { createHash } from 'node:crypto';
import { COMPOSE_PROJECT_LABEL } from '../../../kube/api/contracts/docker-network.ts';
import { labelValueProblems } from '../../../kube/api/machinery/names.ts';
import { apiVersionOf, type Draft, type KubeObject, type ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Place } from '../file/tree.ts';
import type { Resource, Service, Strings } from '../model/types.ts';

export const PROJECT_LABEL = COMPOSE_PROJECT_LABEL;
export const SERVICE_LABEL = 'compose.skiff.dev/service';
/** On a workload: the services that it depends on, so that `down` needs no file for its order. */
export const DEPENDS_ON_ANNOTATION = 'compose.skiff.dev/depends-on';
/** Those of its dependencies that have a setting other than the default, for commands that run without the file. */
export const dependencyAnnotations = {
  healthy: 'compose.skiff.dev/depends-on-healthy',
  completed: 'compose.skiff.dev/depends-on-completed',
  optional: 'compose.skiff.dev/depends-on-optional',
  restart: 'compose.skiff.dev/depends-on-restart',
} as const;

export interface Manifest {
  readonly type: ResourceType<KubeObject>;
  readonly name: string;
  /** Its source position in the Compose file. */
  readonly at: Place;
  readonly object: Draft<KubeObject>;
}

export const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 10);

/** A DNS label for a name of the Compose file. */
export function objectName(name: string): string {
  const label = name
    .toLowerCase()
    .replace(/[^a-z0-9]/g, '-')
    .replace(/^-+|-+$/g, '');
  return label !== '' && label.length <= 63 ? label : `${label.slice(0, 52) || 'x'}-${digest(name)}`;
}

/** An external object keeps its name if that is valid, since it may contain dots. */
export function resourceName({ key, name = key, external }: Resource): string {
  return external && /^[a-z0-9.-]+$/.test(name) ? name : objectName(name);
}

export const selectorOf = (project: string, service: Pick<Service, 'name'>) => ({
  [PROJECT_LABEL]: project,
  [SERVICE_LABEL]: service.name,
});

/** Compose labels may hold any text. Those that cannot be Kubernetes labels become annotations. */
export function splitLabels(all: Strings): { labels: Record<string, string>; annotations: Record<string, string> } {
  const { labels = [], annotations = [] } = Object.groupBy(all, ([, value]) =>
    labelValueProblems(value).length === 0 ? 'labels' : 'annotations',
  );
  return { labels: Object.fromEntries(labels), annotations: Object.fromEntries(annotations) };
}

export interface Identity {
  readonly project: string;
  readonly name: string;
  readonly at: Place;
  /** The service that the object belongs to; absent for a shared one. */
  readonly service?: string;
  readonly labels?: Strings;
  readonly annotations?: Readonly<Record<string, string | undefined>>;
}

export function manifest<T extends KubeObject>(
  type: ResourceType<T>,
  identity: Identity,
  body: Omit<Draft<T>, 'metadata'>,
): Manifest {
  const { project, name, at, service } = identity;
  const { labels, annotations } = splitLabels(identity.labels ?? new Map());
  const metadata = {
    name,
    namespace: type.namespaced ? objectName(project) : undefined,
    labels: { ...labels, [PROJECT_LABEL]: project, [SERVICE_LABEL]: service },
    annotations: unlessEmpty({ ...annotations, ...identity.annotations }),
  };
  return { type, name, at, object: { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...body } };
}

/** Keeps empty lists and mappings out of the manifests. */
export function unlessEmpty<T extends object>(value: T): T | undefined {
  return Object.values(value).some((entry) => entry !== undefined) ? value : undefined;
}

export function quantity(bytes: number): string {
  const unit = ['Gi', 'Mi', 'Ki'].findIndex((_, i) => bytes % 1024 ** (3 - i) === 0);
  return unit < 0 ? String(bytes) : `${bytes / 1024 ** (3 - unit)}${'GMK'[unit]}i`;
}

import type {
  ConfigMap,
  DownwardAPIVolumeFile,
  KeyToPath,
  Pod,
  Secret,
  VolumeProjection,
} from '../../api/core/v1.gen.ts';
import { allContainers } from '../../api/helpers/pod-containers.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { metadataField, type NodeAllocatable, resourceField } from '../env/downward-api.ts';
import type { FileProjection, Payload } from './atomic-writer.ts';
import { MissingObjectError, type ObjectCache } from './object-cache.ts';
import type { ServiceAccountTokens } from './util/tokens.ts';

/** The fallback for `defaultMode`, which the API server normally sets. */
export const DEFAULT_MODE = 0o644;
const TOKEN_SECONDS = 3600;

export interface PayloadSources {
  readonly objects: ObjectCache;
  readonly tokens: ServiceAccountTokens;
  readonly allocatable: NodeAllocatable;
}

type Files = Map<string, FileProjection>;

/** A ConfigMap's or Secret's keys as files: all of them, or those in `items`. */
function keyFiles(
  data: ReadonlyMap<string, Uint8Array>,
  items: readonly KeyToPath[] | undefined,
  defaultMode: number,
  optional: boolean,
  missing: string,
): Files {
  const files: Files = new Map();
  if (!items?.length) {
    for (const [key, value] of data) files.set(key, { data: value, mode: defaultMode });
    return files;
  }
  for (const { key, path, mode } of items) {
    const value = data.get(key);
    if (value) files.set(path, { data: value, mode: mode ?? defaultMode });
    else if (!optional) throw new Error(`${missing}: ${key}`);
  }
  return files;
}

interface ObjectFiles {
  readonly namespace: string;
  readonly name: string;
  readonly items: readonly KeyToPath[] | undefined;
  readonly defaultMode: number;
  readonly optional: boolean;
}

export async function configMapPayload(objects: ObjectCache, of: ObjectFiles): Promise<Payload> {
  const found = await objects.configMap(of.namespace, of.name).catch((error) => unlessOptional(error, of.optional));
  const data = found ? configMapData(found) : new Map<string, Uint8Array>();
  return keyFiles(data, of.items, of.defaultMode, of.optional, 'configmap references non-existent config key');
}

export async function secretPayload(objects: ObjectCache, of: ObjectFiles): Promise<Payload> {
  const found = await objects.secret(of.namespace, of.name).catch((error) => unlessOptional(error, of.optional));
  const data = found ? secretData(found) : new Map<string, Uint8Array>();
  return keyFiles(data, of.items, of.defaultMode, of.optional, 'references non-existent secret key');
}

function unlessOptional(error: unknown, optional: boolean): undefined {
  if (optional && error instanceof MissingObjectError) return undefined;
  throw error;
}

function configMapData({ data = {}, binaryData = {} }: ConfigMap): Map<string, Uint8Array> {
  const out = new Map<string, Uint8Array>();
  for (const [key, text] of Object.entries(data)) out.set(key, Buffer.from(text));
  for (const [key, base64] of Object.entries(binaryData)) out.set(key, Buffer.from(base64, 'base64'));
  return out;
}

function secretData({ data = {} }: Secret): Map<string, Uint8Array> {
  return new Map(Object.entries(data).map(([key, base64]) => [key, Buffer.from(base64, 'base64')]));
}

/** The files of a downwardAPI volume. */
export function downwardPayload(
  pod: Pod,
  items: readonly DownwardAPIVolumeFile[] | undefined,
  defaultMode: number,
  allocatable: NodeAllocatable,
): Payload {
  const files: Files = new Map();
  const errors: unknown[] = [];
  for (const { path, mode = defaultMode, fieldRef, resourceFieldRef } of items ?? []) {
    try {
      const text = fieldRef
        ? metadataField(pod, fieldRef.fieldPath)
        : resourceFieldRef && resourceField(pod, undefined, resourceFieldRef, allocatable);
      if (text === undefined) throw new Error(`unsupported fieldPath: ${fieldRef?.fieldPath}`);
      files.set(path, { data: Buffer.from(text), mode });
    } catch (error) {
      errors.push(error);
    }
  }
  throwAll(errors);
  return files;
}

/** The files of all of a projected volume's sources, and when its tokens need a refresh. */
export async function projectedPayload(
  sources: PayloadSources,
  pod: Pod,
  projections: readonly VolumeProjection[] | undefined,
  defaultMode: number,
): Promise<{ readonly payload: Payload; readonly refreshAt: number | undefined }> {
  const files: Files = new Map();
  const errors: unknown[] = [];
  let refreshAt: number | undefined;
  const namespace = pod.metadata.namespace ?? '';
  const owner = commonUser(pod);
  for (const projection of projections ?? []) {
    try {
      const { configMap, secret, downwardAPI, serviceAccountToken } = projection;
      const of = configMap ?? secret;
      const object = {
        namespace,
        name: of?.name ?? '',
        items: of?.items,
        defaultMode,
        optional: of?.optional ?? false,
      };
      if (configMap) merge(files, await configMapPayload(sources.objects, object));
      else if (secret) merge(files, await secretPayload(sources.objects, object));
      else if (downwardAPI) merge(files, downwardPayload(pod, downwardAPI.items, defaultMode, sources.allocatable));
      else if (serviceAccountToken) {
        const { audience = '', expirationSeconds = TOKEN_SECONDS, path } = serviceAccountToken;
        const issued = await sources.tokens.get(pod, audience, expirationSeconds);
        refreshAt = Math.min(refreshAt ?? Number.MAX_SAFE_INTEGER, issued.refreshAt);
        // Only the pod's processes may read the token. setGroup gives the fsGroup access afterwards.
        const closed = owner !== undefined || pod.spec.securityContext?.fsGroup !== undefined;
        const data = Buffer.from(issued.token);
        files.set(path, { data, mode: closed ? 0o600 : defaultMode, ...(owner !== undefined && { owner }) });
      } else {
        if (projection.clusterTrustBundle?.optional) continue;
        throw new Error(
          'a projected source is empty or unsupported: the feature gates for clusterTrustBundle and podCertificate are off, so use a configMap or secret',
        );
      }
    } catch (error) {
      errors.push(error);
    }
  }
  throwAll(errors);
  return { payload: files, refreshAt };
}

function merge(into: Files, payload: Payload): void {
  for (const [path, file] of payload) into.set(path, file);
}

/** Uses the format of Kubernetes' aggregate errors. */
function throwAll(errors: readonly unknown[]): void {
  const distinct = [...new Set(errors.map(messageOf))];
  if (distinct.length === 0) return;
  throw new AggregateError(errors, distinct.length === 1 ? distinct[0] : `[${distinct.join(', ')}]`);
}

/** The runAsUser of the pod's containers, if it is set and the same for all. */
function commonUser(pod: Pod): number | undefined {
  const shared = pod.spec.securityContext?.runAsUser;
  const users = allContainers(pod).map((c) => c.securityContext?.runAsUser ?? shared);
  return users.every((user) => user === users[0]) ? users[0] : undefined;
}

import type {
  ConfigMap,
  DownwardAPIVolumeFile,
  KeyToPath,
  Pod,
  ProjectedVolumeSource,
  Secret,
} from '../../../kube/api/core/v1.gen.ts';
import { allContainers } from '../../../kube/api/helpers/pod-containers.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { metadataField, type NodeAllocatable, resourceField } from '../env/downward-api.ts';
import type { FileProjection, Payload } from './atomic-writer.ts';
import type { PodCertificates } from './certificates/pod-certificates.ts';
import type { TrustBundles } from './certificates/trust-bundles.ts';
import { MissingObjectError, type ObjectCache } from './object-cache.ts';
import type { ServiceAccountTokens } from './util/tokens.ts';

/** The fallback for `defaultMode`, which the API server normally sets. */
const DEFAULT_MODE = 0o644;
const TOKEN_SECONDS = 3600;
/** A small pod can name one large source thousands of times, and the agent holds a volume's files in memory. */
const MAX_VOLUME_MIB = 64;

export interface PayloadSources {
  readonly objects: ObjectCache;
  readonly tokens: ServiceAccountTokens;
  readonly trustBundles: TrustBundles;
  readonly certificates: PodCertificates;
  readonly allocatable: NodeAllocatable;
}

/** The mode and owner of a volume's files that set none. */
interface FileDefaults {
  readonly defaultMode?: number;
  readonly defaultUser?: number;
}

function fileOf(data: Uint8Array, own: Pick<KeyToPath, 'mode' | 'user'>, defaults: FileDefaults): FileProjection {
  const owner = own.user ?? defaults.defaultUser;
  return { data, mode: own.mode ?? defaults.defaultMode ?? DEFAULT_MODE, ...(owner !== undefined && { owner }) };
}

/** Only the pod's processes may read a credential, if their user or group is known. setGroup gives the fsGroup access. */
function credentialFile(pod: Pod, text: string, user: number | undefined, defaults: FileDefaults): FileProjection {
  const owner = user ?? defaults.defaultUser ?? commonUser(pod);
  const closed = owner !== undefined || pod.spec.securityContext?.fsGroup !== undefined;
  return fileOf(Buffer.from(text), { user: owner, mode: closed ? 0o600 : undefined }, defaults);
}

class VolumeTooLargeError extends Error {
  override readonly name = 'VolumeTooLargeError';
}

/** Replaced files count towards the limit too, since they cost the same work. */
class Files extends Map<string, FileProjection> {
  #bytes = 0;

  override set(path: string, file: FileProjection): this {
    this.#bytes += file.data.length;
    if (this.#bytes > MAX_VOLUME_MIB << 20)
      throw new VolumeTooLargeError(`the volume's files exceed ${MAX_VOLUME_MIB} MiB; project fewer sources or items`);
    return super.set(path, file);
  }
}

interface ObjectFiles extends FileDefaults {
  readonly namespace: string;
  readonly name?: string;
  readonly items?: readonly KeyToPath[];
  readonly optional?: boolean;
}

/** A ConfigMap's or Secret's keys as files: all of them, or those in `items`. */
function keyFiles(data: ReadonlyMap<string, Uint8Array>, of: ObjectFiles, missing: string): Files {
  const files = new Files();
  if (!of.items?.length) {
    for (const [key, value] of data) files.set(key, fileOf(value, {}, of));
    return files;
  }
  for (const item of of.items) {
    const value = data.get(item.key);
    if (value) files.set(item.path, fileOf(value, item, of));
    else if (!of.optional) throw new Error(`${missing}: ${item.key}`);
  }
  return files;
}

export const configMapPayload = async (objects: ObjectCache, of: ObjectFiles): Promise<Payload> =>
  configMapFiles(await objects.configMap(of.namespace, of.name ?? '').catch(unlessMissing), of);

export const secretPayload = async (objects: ObjectCache, of: ObjectFiles): Promise<Payload> =>
  secretFiles(await objects.secret(of.namespace, of.name ?? '').catch(unlessMissing), of);

function unlessMissing(error: unknown): undefined {
  if (error instanceof MissingObjectError) return undefined;
  throw error;
}

/** Throws if the ConfigMap or one of the items is required and missing. */
export function configMapFiles(found: ConfigMap | undefined, of: ObjectFiles): Payload {
  if (!found && !of.optional) throw new MissingObjectError({ kind: 'configmap', name: of.name ?? '' });
  return keyFiles(found ? configMapData(found) : new Map(), of, 'configmap references non-existent config key');
}

export function secretFiles(found: Secret | undefined, of: ObjectFiles): Payload {
  if (!found && !of.optional) throw new MissingObjectError({ kind: 'secret', name: of.name ?? '' });
  return keyFiles(found ? secretData(found) : new Map(), of, 'references non-existent secret key');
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
  defaults: FileDefaults,
  allocatable: NodeAllocatable,
): Payload {
  const files = new Files();
  const errors: unknown[] = [];
  for (const item of items ?? []) {
    const { path, fieldRef, resourceFieldRef } = item;
    try {
      const text = fieldRef
        ? metadataField(pod, fieldRef.fieldPath)
        : resourceFieldRef && resourceField(pod, undefined, resourceFieldRef, allocatable);
      if (text === undefined) throw new Error(`unsupported fieldPath: ${fieldRef?.fieldPath}`);
      files.set(path, fileOf(Buffer.from(text), item, defaults));
    } catch (error) {
      if (error instanceof VolumeTooLargeError) throw error;
      errors.push(error);
    }
  }
  throwAll(errors);
  return files;
}

/** The files of all of a projected volume's sources, and when its tokens and certificates need a refresh. */
export async function projectedPayload(
  sources: PayloadSources,
  pod: Pod,
  volumeName: string,
  { sources: projections, ...defaults }: ProjectedVolumeSource,
  signal?: AbortSignal,
): Promise<{ readonly payload: Payload; readonly refreshAt: number | undefined }> {
  const files = new Files();
  const errors: unknown[] = [];
  const refreshes: number[] = [];
  const volume = { ...defaults, namespace: pod.metadata.namespace ?? '' };
  const add = (path: string | undefined, text: string, user: number | undefined) => {
    if (path) files.set(path, credentialFile(pod, text, user, defaults));
  };
  for (const [index, projection] of (projections ?? []).entries()) {
    // Each certificate source may wait for its signer, and the pod's deletion waits for this.
    signal?.throwIfAborted();
    try {
      const { configMap, secret, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate } = projection;
      if (configMap) merge(files, await configMapPayload(sources.objects, { ...volume, ...configMap }));
      else if (secret) merge(files, await secretPayload(sources.objects, { ...volume, ...secret }));
      else if (downwardAPI) merge(files, downwardPayload(pod, downwardAPI.items, defaults, sources.allocatable));
      else if (serviceAccountToken) {
        const { audience = '', expirationSeconds = TOKEN_SECONDS, path, user } = serviceAccountToken;
        const { token, refreshAt } = await sources.tokens.get(pod, audience, expirationSeconds);
        refreshes.push(refreshAt);
        add(path, token, user);
      } else if (clusterTrustBundle) {
        const anchors = await sources.trustBundles.get(pod.metadata.uid, clusterTrustBundle);
        add(clusterTrustBundle.path, anchors, clusterTrustBundle.user);
      } else if (podCertificate) {
        const { key, chain, refreshAt } = await sources.certificates.get(pod, `${volumeName}/${index}`, podCertificate);
        refreshes.push(refreshAt);
        add(podCertificate.credentialBundlePath, key + chain, podCertificate.user);
        add(podCertificate.keyPath, key, podCertificate.user);
        add(podCertificate.certificateChainPath, chain, podCertificate.user);
      }
    } catch (error) {
      if (error instanceof VolumeTooLargeError) throw error;
      errors.push(error);
    }
  }
  throwAll(errors);
  return { payload: files, refreshAt: refreshes.length > 0 ? Math.min(...refreshes) : undefined };
}

function merge(into: Files, payload: Payload): void {
  for (const [path, file] of payload) into.set(path, file);
}

/** Uses the format of Kubernetes' aggregate errors. */
export function throwAll(errors: readonly unknown[]): void {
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

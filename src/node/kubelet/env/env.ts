import { isUtf8 } from 'node:buffer';
import {
  type ConfigMap,
  configmaps,
  type EnvVarSource,
  type FileKeySelector,
  type ObjectFieldSelector,
  type Pod,
  type Secret,
  type Service,
  secrets,
} from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { containerSpec } from '../container/pod.ts';
import { isStaticPod } from '../container/static-pod.ts';
import { expand } from '../util/expand.ts';
import { metadataField, type NodeAllocatable, resourceField } from './downward-api.ts';
import { envFileValue } from './env-file.ts';
import { serviceVariables, visibleServices } from './services.ts';
import { ContainerConfigError, type ResolveEnv } from './types.ts';

export interface EnvOptions {
  readonly client: Client;
  /** Covers all namespaces. The caller starts it. */
  readonly services: Pick<Informer<Service>, 'store' | 'synced'>;
  readonly allocatable: NodeAllocatable;
}

const MAX_NAMED_KEYS = 10;

type Sources = Parameters<ResolveEnv>[2];

/**
 * Returns the function that resolves a container's environment: `envFrom`, then `env` in order (which may reference
 * earlier variables as `$(NAME)`), then Service variables. It rejects with a ContainerConfigError that has Kubernetes'
 * message.
 * https://kubernetes.io/docs/tasks/inject-data-application/define-environment-variable-container/
 */
export function createEnvResolver(options: EnvOptions): ResolveEnv {
  return async (pod, name, sources) => {
    const container = containerSpec(pod, name);
    if (!container) throw new ContainerConfigError(`container ${name} not found`);
    // A static pod must start without the API server, and then gets no Service variables.
    if (!options.services.synced && !isStaticPod(pod)) {
      throw new ContainerConfigError('services have not yet been read at least once, cannot construct envvars');
    }
    return new Resolution(options, pod, container, sources).run();
  };
}

class Resolution {
  readonly #options: EnvOptions;
  readonly #pod: Pod;
  readonly #container: AnyContainer;
  readonly #sources: Sources;
  /** Each object is read once, so that a container sees one state of it. */
  readonly #configMaps = new Map<string, Promise<ConfigMap | undefined>>();
  readonly #secrets = new Map<string, Promise<Secret | undefined>>();

  constructor(options: EnvOptions, pod: Pod, container: AnyContainer, sources: Sources) {
    this.#options = options;
    this.#pod = pod;
    this.#container = container;
    this.#sources = sources;
  }

  async run(): Promise<ReadonlyMap<string, string>> {
    const env = await this.#fromObjects();
    const seen = visibleServices(
      this.#options.services.store.list(),
      this.#pod.metadata.namespace ?? '',
      this.#pod.spec.enableServiceLinks ?? true,
    );
    const ofServices = serviceVariables(seen);
    const known = new Map([...ofServices, ...env]);
    for (const { name, value, valueFrom } of this.#container.env ?? []) {
      const resolved = value ? expand(value, known) : valueFrom ? await this.#valueFrom(valueFrom) : '';
      if (resolved === undefined) continue;
      env.set(name, resolved);
      known.set(name, resolved);
    }
    for (const [name, value] of ofServices) if (!env.has(name)) env.set(name, value);
    return env;
  }

  async #fromObjects(): Promise<Map<string, string>> {
    const env = new Map<string, string>();
    for (const { prefix = '', configMapRef, secretRef } of this.#container.envFrom ?? []) {
      if (configMapRef) {
        const found = await this.#configMap(configMapRef.name ?? '', configMapRef.optional ?? false);
        for (const [key, value] of Object.entries(found?.data ?? {})) env.set(prefix + key, value);
      } else if (secretRef) {
        const found = await this.#secret(secretRef.name ?? '', secretRef.optional ?? false);
        const skipped: string[] = [];
        for (const [key, value] of Object.entries(found?.data ?? {})) {
          const text = asVariable(value);
          if (text === undefined) skipped.push(key);
          else env.set(prefix + key, text);
        }
        // Secrets often hold a keystore beside their passwords, so this must not keep the container from starting.
        if (skipped.length > 0) this.#sources.warn(`envFrom skips ${this.#binaryKeys(secretRef.name ?? '', skipped)}`);
      }
    }
    return env;
  }

  /** undefined: the variable is left out. */
  async #valueFrom(source: EnvVarSource): Promise<string | undefined> {
    const namespace = this.#pod.metadata.namespace ?? '';
    if (source.fieldRef) return this.#field(source.fieldRef);
    if (source.resourceFieldRef) {
      try {
        return resourceField(this.#pod, this.#container, source.resourceFieldRef, this.#options.allocatable);
      } catch (error) {
        throw new ContainerConfigError(messageOf(error));
      }
    }
    if (source.configMapKeyRef) {
      const { name = '', key, optional = false } = source.configMapKeyRef;
      const found = await this.#configMap(name, optional);
      const value = found?.data && Object.hasOwn(found.data, key) ? found.data[key] : undefined;
      if (value !== undefined || optional) return value;
      throw new ContainerConfigError(`couldn't find key ${key} in ConfigMap ${namespace}/${name}`);
    }
    if (source.secretKeyRef) {
      const { name = '', key, optional = false } = source.secretKeyRef;
      const found = await this.#secret(name, optional);
      const value = found?.data && Object.hasOwn(found.data, key) ? found.data[key] : undefined;
      const text = value === undefined ? undefined : asVariable(value);
      if (text !== undefined) return text;
      if (value !== undefined) throw new ContainerConfigError(`couldn't use ${this.#binaryKeys(name, [key])}`);
      if (optional) return undefined;
      throw new ContainerConfigError(`couldn't find key ${key} in Secret ${namespace}/${name}`);
    }
    if (source.fileKeyRef) return this.#fromFile(source.fileKeyRef);
    throw new ContainerConfigError(`unsupported environment variable source: ${Object.keys(source).join(', ')}`);
  }

  #binaryKeys(secret: string, keys: readonly string[]): string {
    const named = `${keys.length > 1 ? 'keys' : 'key'} ${keys.slice(0, MAX_NAMED_KEYS).join(', ')}`;
    return `${named} in Secret ${this.#pod.metadata.namespace}/${secret}: a variable cannot hold binary data; mount it as a file, or store it in base64`;
  }

  async #fromFile({ volumeName, path, key, optional }: FileKeySelector): Promise<string | undefined> {
    const file = `file ${quote(path)} of volume ${quote(volumeName)}`;
    const value = await this.#sources
      .readFile(volumeName, path)
      .then((text) => (text === undefined ? undefined : envFileValue(text, key)))
      .catch((error: unknown) => {
        throw new ContainerConfigError(`couldn't parse env ${file}: ${messageOf(error)}`);
      });
    if (value !== undefined || optional) return value;
    throw new ContainerConfigError(`environment variable key ${quote(key)} not found in ${file}`);
  }

  #field({ fieldPath }: ObjectFieldSelector): string {
    const { podIPs, hostIPs } = this.#sources;
    switch (fieldPath) {
      // spec.host is its name before Kubernetes 1.0, which the API still accepts.
      case 'spec.host':
      case 'spec.nodeName':
        return this.#pod.spec.nodeName ?? '';
      case 'spec.serviceAccountName':
        return this.#pod.spec.serviceAccountName ?? '';
      case 'status.hostIP':
        return hostIPs[0] ?? '';
      case 'status.hostIPs':
        return hostIPs.join(',');
      case 'status.podIP':
        return podIPs[0] ?? '';
      case 'status.podIPs':
        return podIPs.join(',');
    }
    const text = metadataField(this.#pod, fieldPath);
    if (text === undefined) throw new ContainerConfigError(`unsupported fieldPath: ${fieldPath}`);
    return text;
  }

  #configMap(name: string, optional: boolean): Promise<ConfigMap | undefined> {
    const namespace = this.#pod.metadata.namespace ?? '';
    const get = () => this.#options.client.resource(configmaps).get(namespace, name);
    return once(this.#configMaps, 'configmap', name, get, optional);
  }

  #secret(name: string, optional: boolean): Promise<Secret | undefined> {
    const namespace = this.#pod.metadata.namespace ?? '';
    const get = () => this.#options.client.resource(secrets).get(namespace, name);
    return once(this.#secrets, 'secret', name, get, optional);
  }
}

/** Caches the read of an object. A missing one is undefined if `optional`, and rejects otherwise. */
async function once<T>(
  known: Map<string, Promise<T | undefined>>,
  what: string,
  name: string,
  get: () => Promise<T>,
  optional: boolean,
): Promise<T | undefined> {
  const reading =
    known.get(name) ??
    get().catch((error: unknown) => {
      if (isNotFound(error)) return undefined;
      throw new ContainerConfigError(messageOf(error));
    });
  known.set(name, reading);
  const found = await reading;
  if (found === undefined && !optional) throw new ContainerConfigError(`${what} ${quote(name)} not found`);
  return found;
}

/** Undefined for bytes that would not arrive unchanged: the runtime's spec is JSON, and a NUL ends a variable. */
function asVariable(base64: string): string | undefined {
  const bytes = Buffer.from(base64, 'base64');
  return isUtf8(bytes) && !bytes.includes(0) ? bytes.toString() : undefined;
}

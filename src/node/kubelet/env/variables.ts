import { isUtf8 } from 'node:buffer';
import type {
  ConfigMap,
  EnvVarSource,
  FileKeySelector,
  ObjectFieldSelector,
  Pod,
  Secret,
  Service,
} from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { hasInvalidBytes } from '../../../lib/fs/text-file.ts';
import { expand } from '../util/expand.ts';
import { decodeText } from './decode-text.ts';
import { metadataField, type NodeAllocatable, resourceField } from './downward-api.ts';
import { serviceVariables, visibleServices } from './services.ts';
import { ContainerConfigError } from './types.ts';

const MAX_NAMED_KEYS = 10;
const REPLACED = 'U+FFFD replaces the bytes that are not UTF-8 in';

/** A lookup returns undefined for what does not exist, and throws if it could not be read. */
export interface VariableSources {
  configMap(name: string): ConfigMap | undefined;
  secret(name: string): Secret | undefined;
  fileValue(selector: FileKeySelector): string | undefined;
  readonly services: readonly Service[];
  readonly allocatable: NodeAllocatable;
  readonly podIPs: readonly string[];
  readonly hostIPs: readonly string[];
  /** Reports variables that are left out or changed. */
  warn(message: string): void;
}

/**
 * A container's environment: `envFrom`, then `env` in order (which may reference earlier variables as `$(NAME)`), then
 * Service variables. Throws a ContainerConfigError that has Kubernetes' message.
 * https://kubernetes.io/docs/tasks/inject-data-application/define-environment-variable-container/
 */
export const containerVariables = (
  pod: Pod,
  container: AnyContainer,
  sources: VariableSources,
): ReadonlyMap<string, string> => new Resolution(pod, container, sources).run();

/** The ConfigMaps and Secrets that a container's variables come from, in order and with repetitions. */
export function variableObjects({
  envFrom = [],
  env = [],
}: AnyContainer): { readonly kind: 'configmap' | 'secret'; readonly name: string }[] {
  return [
    ...envFrom.map(({ configMapRef, secretRef }) => [configMapRef, secretRef]),
    ...env.map(({ valueFrom }) => [valueFrom?.configMapKeyRef, valueFrom?.secretKeyRef]),
  ].flatMap(([configMap, secret]) => {
    const reference = configMap ?? secret;
    return reference ? { kind: configMap ? 'configmap' : 'secret', name: reference.name ?? '' } : [];
  });
}

class Resolution {
  readonly #pod: Pod;
  readonly #container: AnyContainer;
  readonly #sources: VariableSources;

  constructor(pod: Pod, container: AnyContainer, sources: VariableSources) {
    this.#pod = pod;
    this.#container = container;
    this.#sources = sources;
  }

  run(): ReadonlyMap<string, string> {
    const env = this.#fromObjects();
    const seen = visibleServices(
      this.#sources.services,
      this.#pod.metadata.namespace ?? '',
      this.#pod.spec.enableServiceLinks ?? true,
    );
    const ofServices = serviceVariables(seen);
    const known = new Map([...ofServices, ...env]);
    for (const { name, value, valueFrom } of this.#container.env ?? []) {
      const resolved = value ? expand(value, known) : valueFrom ? this.#valueFrom(valueFrom) : '';
      if (resolved === undefined) continue;
      env.set(name, resolved);
      known.set(name, resolved);
    }
    for (const [name, value] of ofServices) if (!env.has(name)) env.set(name, value);
    return env;
  }

  #fromObjects(): Map<string, string> {
    const env = new Map<string, string>();
    for (const { prefix = '', configMapRef, secretRef } of this.#container.envFrom ?? []) {
      if (configMapRef) {
        const found = this.#configMap(configMapRef.name ?? '', configMapRef.optional ?? false);
        for (const [key, value] of Object.entries(found?.data ?? {})) env.set(prefix + key, value);
      } else if (secretRef) {
        const found = this.#secret(secretRef.name ?? '', secretRef.optional ?? false);
        const { values, skipped } = this.#secretValues(secretRef.name ?? '', found?.data ?? {});
        for (const [key, text] of values) env.set(prefix + key, text);
        // Secrets often hold a keystore beside their passwords, so this must not keep the container from starting.
        if (skipped.length > 0) this.#sources.warn(`envFrom skips ${this.#binaryKeys(secretRef.name ?? '', skipped)}`);
      }
    }
    return env;
  }

  /** undefined: the variable is left out. */
  #valueFrom(source: EnvVarSource): string | undefined {
    const namespace = this.#pod.metadata.namespace ?? '';
    if (source.fieldRef) return this.#field(source.fieldRef);
    if (source.resourceFieldRef) {
      try {
        return resourceField(this.#pod, this.#container, source.resourceFieldRef, this.#sources.allocatable);
      } catch (error) {
        throw new ContainerConfigError(messageOf(error));
      }
    }
    if (source.configMapKeyRef) {
      const { name = '', key, optional = false } = source.configMapKeyRef;
      const found = this.#configMap(name, optional);
      const value = found?.data && Object.hasOwn(found.data, key) ? found.data[key] : undefined;
      if (value !== undefined || optional) return value;
      throw new ContainerConfigError(`couldn't find key ${key} in ConfigMap ${namespace}/${name}`);
    }
    if (source.secretKeyRef) {
      const { name = '', key, optional = false } = source.secretKeyRef;
      const found = this.#secret(name, optional);
      const value = found?.data && Object.hasOwn(found.data, key) ? found.data[key] : undefined;
      const text = value === undefined ? undefined : this.#secretValues(name, { [key]: value }).values.get(key);
      if (text !== undefined) return text;
      if (value !== undefined) throw new ContainerConfigError(`couldn't use ${this.#binaryKeys(name, [key])}`);
      if (optional) return undefined;
      throw new ContainerConfigError(`couldn't find key ${key} in Secret ${namespace}/${name}`);
    }
    if (source.fileKeyRef) return this.#fromFile(source.fileKeyRef);
    throw new ContainerConfigError(`unsupported environment variable source: ${Object.keys(source).join(', ')}`);
  }

  /** A NUL ends a variable, so such keys are skipped. Other binary data is changed, as in Kubernetes. */
  #secretValues(secret: string, data: Readonly<Record<string, string>>) {
    const values = new Map<string, string>();
    const [skipped, changed]: [string[], string[]] = [[], []];
    for (const [key, base64] of Object.entries(data)) {
      const bytes = Buffer.from(base64, 'base64');
      if (bytes.includes(0)) skipped.push(key);
      else values.set(key, decodeText(bytes));
      if (values.has(key) && !isUtf8(bytes)) changed.push(key);
    }
    if (changed.length > 0) this.#sources.warn(`${REPLACED} ${this.#binaryKeys(secret, changed)}`);
    return { values, skipped };
  }

  #binaryKeys(secret: string, keys: readonly string[]): string {
    const named = `${keys.length > 1 ? 'keys' : 'key'} ${keys.slice(0, MAX_NAMED_KEYS).join(', ')}`;
    return `${named} in Secret ${this.#pod.metadata.namespace}/${secret}: a variable cannot hold binary data; mount it as a file, or store it in base64`;
  }

  #fromFile(selector: FileKeySelector): string | undefined {
    const { volumeName, path, key, optional } = selector;
    const file = `file ${quote(path)} of volume ${quote(volumeName)}`;
    let value: string | undefined;
    try {
      value = this.#sources.fileValue(selector);
    } catch (error) {
      throw new ContainerConfigError(`couldn't parse env ${file}: ${messageOf(error)}`);
    }
    if (value && hasInvalidBytes(value)) this.#sources.warn(`${REPLACED} key ${quote(key)} of ${file}`);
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

  #object<T>(what: 'configmap' | 'secret', name: string, optional: boolean, get: () => T | undefined): T | undefined {
    let found: T | undefined;
    try {
      found = get();
    } catch (error) {
      throw new ContainerConfigError(messageOf(error));
    }
    if (found === undefined && !optional) throw new ContainerConfigError(`${what} ${quote(name)} not found`);
    return found;
  }

  #configMap(name: string, optional: boolean): ConfigMap | undefined {
    return this.#object('configmap', name, optional, () => this.#sources.configMap(name));
  }

  #secret(name: string, optional: boolean): Secret | undefined {
    return this.#object('secret', name, optional, () => this.#sources.secret(name));
  }
}

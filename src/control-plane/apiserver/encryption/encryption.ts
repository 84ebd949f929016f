import { aesCbc, aesGcm, type Cipher, named, secretbox } from '../../../kube/component-base/ciphers.ts';
import { decodeConfig, readConfigFile } from '../../../kube/component-base/config-file/read.ts';
import { reloadConfig } from '../../../kube/component-base/config-file/reload.ts';
import type { WatchedFile } from '../../../kube/component-base/config-file/watch.ts';
import { parseDuration } from '../../../kube/schema/scalars/duration.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import type { Registry } from '../../../lib/metrics.ts';
import { KeyResources } from '../resources/key-resources.ts';
import type { Resources } from '../resources/resource-table.ts';
import {
  decodeKey,
  type EncryptionConfiguration,
  encryptionConfigurationKind,
  type KeysConfiguration,
  type KmsConfiguration,
  type ProviderConfiguration,
  parseGroupResource,
} from './config.ts';
import { KmsProvider } from './kms.ts';
import { identity, type Provider, providerChain } from './provider.ts';
import { encryptionConfigurationProblem } from './validation.ts';

const FLAG = '--encryption-provider-config';

export interface EncryptionOptions {
  /** --encryption-provider-config */
  readonly path: string;
  /** --encryption-provider-config-automatic-reload */
  readonly reload: boolean;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry?: Registry;
}

/** The providers built from one version of the configuration. */
interface Rules {
  readonly configuration: EncryptionConfiguration;
  /** By "resource.group", including wildcards. */
  readonly providers: ReadonlyMap<string, Provider>;
  readonly plugins: readonly KmsProvider[];
}

/**
 * The active EncryptionConfiguration.
 * https://kubernetes.io/docs/tasks/administer-cluster/encrypt-data/
 */
export class Encryption {
  #rules: Rules;
  #watched: WatchedFile | undefined;
  readonly #options: EncryptionOptions;

  private constructor(options: EncryptionOptions, rules: Rules) {
    this.#options = options;
    this.#rules = rules;
  }

  /** Throws a ConfigurationError for an unreadable or invalid file. KMS plugins need not be up yet. */
  static async load(options: EncryptionOptions): Promise<Encryption> {
    const { object, text } = readConfigFile(options.path, encryptionConfigurationKind, FLAG);
    let rules: Rules;
    try {
      rules = rulesOf(object, options);
    } catch (error) {
      throw new ConfigurationError(`${FLAG}: ${options.path}: ${messageOf(error)}`);
    }
    const encryption = new Encryption(options, rules);
    await Promise.all(rules.plugins.map((plugin) => plugin.start()));
    if (options.reload) {
      encryption.#watched = reloadConfig(options.path, {
        clock: options.clock,
        log: options.log,
        what: 'encryption',
        registry: options.registry,
        text,
        apply: (next) => encryption.#apply(next),
      });
    }
    return encryption;
  }

  get configuration(): EncryptionConfiguration {
    return this.#rules.configuration;
  }

  /** The current provider for a resource. */
  of(group: string, resource: string): Provider {
    const { providers } = this.#rules;
    return providers.get(`${resource}.${group}`) ?? providers.get(`*.${group}`) ?? providers.get('*.*') ?? identity;
  }

  /** Like `of`, by store key. Keys that belong to no resource are not encrypted. */
  byKey(resources: Resources): (key: string) => Provider {
    const keys = new KeyResources(resources);
    return (key) => {
      const served = keys.of(key);
      if (served) return this.of(served.group, served.data.resource);
      // History and late writes of a custom resource outlast its definition.
      const [, group, resource] = /^\/registry\/([^/.]+\.[^/]+)\/([^/]+)\//.exec(key) ?? [];
      return group && resource ? this.of(group, resource) : identity;
    };
  }

  /** The "kms-providers" health check. Returns why plugins are unhealthy, or undefined. */
  async check(): Promise<string | undefined> {
    const problems = await Promise.all(
      this.#rules.plugins.map(async (plugin, i) => {
        const problem = await plugin.check();
        return problem === undefined ? [] : [`kms-provider-${i}: ${problem}`];
      }),
    );
    return problems.flat().join(', ') || undefined;
  }

  close(): void {
    this.#watched?.stop();
    for (const plugin of this.#rules.plugins) plugin.close();
  }

  async #apply(text: string): Promise<void> {
    const rules = rulesOf(decodeConfig(text, encryptionConfigurationKind).object, this.#options);
    await Promise.all(rules.plugins.map((plugin) => plugin.start()));
    // Switching to an unhealthy plugin would make stored values unreadable.
    for (const plugin of rules.plugins) {
      const problem = await plugin.check();
      if (problem === undefined) continue;
      for (const other of rules.plugins) other.close();
      throw new Error(problem);
    }
    const { plugins } = this.#rules;
    this.#rules = rules;
    // Give calls in flight time to finish.
    this.#options.clock.after(CLOSE_AFTER, () => {
      for (const plugin of plugins) plugin.close();
    });
  }
}

/** Milliseconds. */
const CLOSE_AFTER = 30_000;

/** Throws Kubernetes' messages for an invalid configuration. */
function rulesOf(configuration: EncryptionConfiguration, options: EncryptionOptions): Rules {
  const problem = encryptionConfigurationProblem(configuration);
  if (problem !== undefined) throw new Error(problem);
  const lists = new Map<string, Provider[]>();
  const plugins: KmsProvider[] = [];
  for (const { resources = [], providers = [] } of configuration.resources ?? []) {
    const made = providers.map((provider) => providerOf(provider, options, plugins));
    for (const name of resources) {
      const { group, resource } = parseGroupResource(name);
      const masking = [`*.${group}`, '*.*'].find((wide) => lists.has(wide));
      if (masking !== undefined) {
        throw new Error(`error while building transformers: resource "${name}" is masked by earlier rule "${masking}"`);
      }
      const key = `${resource}.${group}`;
      lists.set(key, [...(lists.get(key) ?? []), ...made]);
    }
  }
  const providers = [...lists].map(
    ([key, list]) => [key, providerChain('', list, 'no matching prefix found')] as const,
  );
  return { configuration, providers: new Map(providers), plugins };
}

function providerOf(provider: ProviderConfiguration, options: EncryptionOptions, plugins: KmsProvider[]): Provider {
  const { kms, aesgcm, aescbc, secretbox: box } = provider;
  if (kms) {
    const plugin = kmsProvider(kms, options);
    plugins.push(plugin);
    return plugin;
  }
  if (aesgcm) return keyed('k8s:enc:aesgcm:v1:', aesgcm, aesGcm, 'AES');
  if (aescbc) return keyed('k8s:enc:aescbc:v1:', aescbc, aesCbc, 'AES');
  if (box) return keyed('k8s:enc:secretbox:v1:', box, secretbox, 'Secretbox');
  return identity;
}

function keyed(prefix: string, { keys = [] }: KeysConfiguration, cipher: (key: Buffer) => Cipher, what: string) {
  const made = keys.map(({ name = '', secret = '' }) => named(name, cipher(decodeKey(secret) ?? Buffer.alloc(0))));
  return providerChain(prefix, made, `no matching key was found for the provided ${what} transformer`);
}

function kmsProvider(kms: KmsConfiguration, { clock, log, registry }: EncryptionOptions): KmsProvider {
  const { apiVersion, name = '', endpoint = '', timeout = '3s' } = kms;
  if (apiVersion !== 'v2') {
    throw new Error(
      'KMSv1 is deprecated and will only receive security updates going forward. Use KMSv2 instead.  ' +
        'Set --feature-gates=KMSv1=true to use the deprecated KMSv1 feature.',
    );
  }
  const timeoutMs = Number(parseDuration(timeout) / 1_000_000n);
  return new KmsProvider({ name, endpoint, timeoutMs, clock, log, registry });
}

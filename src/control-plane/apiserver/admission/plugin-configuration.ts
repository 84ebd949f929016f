import { dirname, isAbsolute, join } from 'node:path';
import { type ConfigKind, configKind } from '../../../kube/component-base/config-file/kinds.ts';
import { ConfigError, decodeConfig, decodeConfigValue } from '../../../kube/component-base/config-file/read.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { parseYamlFile } from '../../../kube/schema/yaml/file.ts';
import { YamlError } from '../../../kube/schema/yaml/parse.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { readTextFile } from '../../../lib/fs/text-file.ts';
import { InvalidField } from '../../../lib/validate.ts';

const flag = '--admission-control-config-file';

interface AdmissionConfiguration {
  readonly plugins?: readonly { readonly name?: string; readonly path?: string; readonly configuration?: unknown }[];
}
const types = {
  AdmissionConfiguration: { plugins: { list: 'AdmissionPluginConfiguration' } },
  AdmissionPluginConfiguration: {
    name: { type: 'string' },
    path: { type: 'string' },
    configuration: { type: 'JSON' },
  },
} as const;

const admissionConfiguration = configKind<AdmissionConfiguration>('AdmissionConfiguration', {
  'apiserver.config.k8s.io/v1': types,
  'apiserver.k8s.io/v1alpha1': types,
});

/** Plugins with an unversioned configuration, and the key that identifies it. */
const unversioned = [
  { name: 'ImagePolicyWebhook', key: 'imagePolicy' },
  { name: 'PodNodeSelector', key: 'podNodeSelectorPluginConfig' },
] as const;

/** Each plugin's section of --admission-control-config-file. */
export class PluginConfigurations {
  readonly #values: ReadonlyMap<string, { readonly file: string; readonly value: unknown }>;

  private constructor(values: ReadonlyMap<string, { readonly file: string; readonly value: unknown }>) {
    this.#values = values;
  }

  static readonly none = new PluginConfigurations(new Map());

  /** Reads the file and the files it references. Throws a ConfigurationError that names the flag and file. */
  static read(path: string): PluginConfigurations {
    const text = readTextFile(path, flag);
    const legacy = legacyValue(text, path);
    if (legacy !== undefined) {
      return new PluginConfigurations(new Map(unversioned.map(({ name }) => [name, { file: path, value: legacy }])));
    }
    const { object } = attempt(path, () => decodeConfig(text, admissionConfiguration));
    const values = new Map<string, { file: string; value: unknown }>();
    for (const { name = '', path: file, configuration } of object.plugins ?? []) {
      // The first entry for a name wins, as in kube-apiserver.
      if (values.has(name)) continue;
      if (configuration !== undefined && configuration !== null) values.set(name, { file: path, value: configuration });
      else if (file) {
        const absolute = isAbsolute(file) ? file : join(dirname(path), file);
        values.set(name, { file: absolute, value: yaml(absolute, readTextFile(absolute, flag)) });
      }
    }
    return new PluginConfigurations(values);
  }

  /** Decodes the plugin's configuration; undefined if it has none. Throws a ConfigurationError. */
  of<T extends object>(plugin: string, kind: ConfigKind<T>): T | undefined {
    return this.check(plugin, (value) => decodeConfigValue(value, kind).object);
  }

  /** The `kind` of the plugin's configuration, for plugins that accept several. */
  kindOf(plugin: string): string | undefined {
    const value = this.#values.get(plugin)?.value;
    return isJsonObject(value) && typeof value.kind === 'string' ? value.kind : undefined;
  }

  /** Like `of`, with a custom decoder that throws ConfigError. */
  check<T>(plugin: string, decode: (value: unknown) => T): T | undefined {
    const found = this.#values.get(plugin);
    return found && attempt(found.file, () => decode(found.value), plugin);
  }

  /** Builds the error for an invalid plugin configuration. */
  refuse(plugin: string, why: string): ConfigurationError {
    return new ConfigurationError(`${flag}: ${this.#values.get(plugin)?.file ?? ''}: ${plugin}: ${why}`);
  }
}

/** The file's contents, if the whole file is an unversioned plugin configuration. */
function legacyValue(text: string, path: string): unknown {
  const value = text.trim() === '' ? undefined : yaml(path, text);
  if (!isJsonObject(value) || value.kind !== undefined || value.apiVersion !== undefined) return undefined;
  return unversioned.some(({ key }) => Object.hasOwn(value, key)) ? value : undefined;
}

function yaml(path: string, text: string): unknown {
  return attempt(path, () => {
    try {
      const { value, repeated } = parseYamlFile(text);
      if (repeated.length > 0) throw new ConfigError(repeated.join(', '));
      return value;
    } catch (error) {
      if (error instanceof YamlError) throw new ConfigError(error.message);
      throw error;
    }
  });
}

function attempt<T>(path: string, read: () => T, plugin = ''): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof ConfigError || error instanceof InvalidField)) throw error;
    throw new ConfigurationError(`${flag}: ${path}: ${plugin && `${plugin}: `}${error.message}`);
  }
}

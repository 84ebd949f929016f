/**
 * Keeps a plugin's manifests up to date with their directory.
 * https://kubernetes.io/docs/reference/access-authn-authz/manifest-admission-control/
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { watchFile } from '../../../kube/component-base/config-file/watch.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { readBounded } from '../../../lib/fs/text-file.ts';
import type { Logger } from '../../../lib/log.ts';
import type { Resources } from '../resources/resource-table.ts';
import { loadManifests, type ManifestFile } from './load.ts';
import type { StaticOrder, StaticPlugin, StaticSettings } from './settings.ts';

export interface StaticManifests {
  readonly order: StaticOrder;
  /** In name order. A reload replaces the list. */
  objects(): readonly KubeObject[];
  stop(): void;
}

interface Options {
  readonly resources: Resources;
  readonly clock: Clock;
  readonly log: Logger;
}

const MAX_CHARACTERS = 16 * 1024 * 1024;

function readFiles(directory: string): ManifestFile[] {
  let size = 0;
  return readdirSync(directory)
    .filter((name) => /\.(ya?ml|json)$/i.test(name) && !statSync(join(directory, name)).isDirectory())
    .sort()
    .map((name) => {
      const text = readBounded(join(directory, name));
      size += text.length;
      if (size > MAX_CHARACTERS) throw new Error('the manifests may have at most 16 MiB in total');
      return [name, text];
    });
}

/** Throws a ConfigurationError unless all manifests are valid. Later, an invalid change is logged and ignored. */
export function watchManifests(
  plugin: StaticPlugin,
  { directory, order }: StaticSettings,
  options: Options,
): StaticManifests {
  const { resources, clock, log } = options;
  const refusal = (why: string) => new ConfigurationError(`--admission-control-config-file: ${plugin}: ${why}`);
  const { minor } = resources.model;
  // Starting without the manifests would admit what they are meant to deny.
  if (!isOnByDefault('ManifestBasedAdmissionControlConfig', minor))
    throw refusal(
      'staticManifestsDir needs Kubernetes 1.37 or later.\nRemove it, and create its objects through the API.',
    );
  if (order && minor < 38) throw refusal('staticOrder needs Kubernetes 1.38 or later.\nRemove it.');
  let files: readonly ManifestFile[] = [];
  const readDirectory = () => {
    files = readFiles(directory);
    return JSON.stringify(files);
  };
  let text: string;
  let objects: readonly KubeObject[];
  try {
    text = readDirectory();
    objects = loadManifests(files, plugin, resources);
  } catch (error) {
    throw refusal(`staticManifestsDir ${directory}: ${messageOf(error)}`);
  }
  const { stop } = watchFile(directory, {
    clock,
    text,
    readDirectory,
    onChange() {
      objects = loadManifests(files, plugin, resources);
      log.info({ plugin, directory }, 'Reloaded the admission manifests');
    },
    onError: (error) =>
      log.error(
        { plugin, directory, error: messageOf(error) },
        'Failed to reload the admission manifests; keeping the previous ones',
      ),
  });
  return { order: order ?? 'StaticFirst', objects: () => objects, stop };
}

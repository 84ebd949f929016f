import type { KubeObject, ResourceType } from '../../kube/api/machinery/resource.ts';
import type { InformerFactory, InformerOptions } from '../../kube/client/informer.ts';
import { DefaultSelectors } from './cache/default-selectors.ts';
import { type OnEvent, VolumeCache } from './cache/volume-cache.ts';
import { DeviceCache } from './dynamic-resources/device-cache.ts';
import type { Handle } from './framework/types.ts';

type OfAllProfiles = Omit<Handle, 'schedulerName' | 'recorder'>;

export interface SharedHandle {
  readonly handle: OfAllProfiles;
  /** Waits for all informers that plugins use, so call it after creating them. Rejects if the informers stop first. */
  hasSynced(): Promise<unknown>;
  stop(): void;
}

/** Creates the handle shared by all profiles, with the caches that only plugins read. */
export function createHandle(
  given: Omit<OfAllProfiles, 'informers' | 'counts' | 'volumes' | 'devices' | 'selectors'>,
  informers: InformerFactory,
  onEvent: OnEvent,
): SharedHandle {
  const volumes = new VolumeCache(informers, onEvent);
  const devices = new DeviceCache(informers, onEvent, given.minor);
  const selectors = new DefaultSelectors(informers, onEvent);
  const sources = new Set([...volumes.sources, ...devices.sources, ...selectors.sources]);
  const informer = <T extends KubeObject>(type: ResourceType<T>, options?: InformerOptions) => {
    const shared = informers.informer(type, options);
    sources.add(shared);
    return shared;
  };
  return {
    handle: { ...given, informers: { informer }, counts: given.cache.counts, volumes, devices, selectors },
    hasSynced: () => Promise.all([...sources].map(({ hasSynced }) => hasSynced)),
    stop() {
      volumes.stop();
      devices.stop();
      selectors.stop();
    },
  };
}

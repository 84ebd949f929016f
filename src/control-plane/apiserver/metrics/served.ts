import type { Exists } from '../../../lib/metrics.ts';
import type { ResourceTable } from '../interfaces/core.ts';

/** Keeps a resource's series while it is served. One that returns is a new ServedResource, so cache series by that. */
export const whileServed =
  (resources: ResourceTable): Exists =>
  ({ group = '', version, resource }) =>
    !resource || (version ? resources.find(group, version, resource) !== undefined : resources.has(group, resource));

// The kinds that the cluster serves, and those of them that a copy can hold.
import { buildResourceTable, strategies } from '../../../control-plane/apiserver/exports.ts';
import { apiservices } from '../../../kube/api/apiregistration/v1.gen.ts';
import { ApiError } from '../../../kube/api/machinery/errors.ts';
import { groupResourceName, type ResourceType } from '../../../kube/api/machinery/resource.ts';
import { modelOf } from '../../../kube/api/model.ts';
import { type Features, featuresOf } from '../../../kube/component-base/features.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { findMinor, type Minor, minorVersion, newestMinor, supportedMinors } from '../../../lib/kubernetes-version.ts';
import { discover } from '../../../machine/backup/exports.ts';
import type { Unknown } from '../model/plan.ts';
import type { Reader } from './reader.ts';

export interface Catalog {
  readonly features: Features;
  /** The cluster's own version, such as "1.33". */
  readonly version: string;
  /** Every kind in every served version. */
  readonly served: readonly ResourceType[];
  /** The built-in kinds to copy, in their storage versions. */
  readonly builtIn: readonly ResourceType[];
  /** API groups whose discovery failed. */
  readonly silentGroups: readonly string[];
  readonly unknowns: readonly Unknown[];
}

/** They affect no outcome, except for APIServices, whose servers the copy would call. */
const NOT_COPIED: ReadonlySet<string> = new Set([
  'events',
  'events.events.k8s.io',
  'leases.coordination.k8s.io',
  'componentstatuses',
  'apiservices.apiregistration.k8s.io',
]);

export const resourceTableOf = (features: Features) =>
  buildResourceTable(modelOf(features.minor), strategies, features);

export function emptyCatalog(minor: Minor): Catalog {
  const features = featuresOf(new Set(), minor);
  const table = resourceTableOf(features);
  const all = [...table.all()].map((one) => {
    const { resource, kind, namespaced, verbs } = one.data;
    const type = { group: one.group, version: one.version, resource, kind, namespaced };
    return { type, isCopied: table.storageOf(one) === one && verbs.includes('list') };
  });
  return {
    features,
    version: minorVersion(minor),
    served: all.map(({ type }) => type),
    builtIn: all.flatMap(({ type, isCopied }) => (isCopied && !NOT_COPIED.has(groupResourceName(type)) ? type : [])),
    silentGroups: [],
    unknowns: [],
  };
}

/** `named` has the API groups of the manifests. Other extension servers are not asked, since they may be slow or down. */
export async function readCatalog(reader: Reader, named: ReadonlySet<string>): Promise<Catalog> {
  const silentGroups: string[] = [];
  const registered = await reader
    .list(apiservices, '', { skipManagedFields: true })
    .catch((error: unknown) => (error instanceof ApiError ? undefined : Promise.reject(error)));
  const extensions = new Set(
    registered?.items.flatMap((one) => {
      const group = textAt(one, 'spec', 'group') ?? '';
      return fieldOf(one, 'spec', 'service') && !named.has(group)
        ? `/apis/${group}/${textAt(one, 'spec', 'version')}`
        : [];
    }),
  );
  const raw: Reader['raw'] = async (path, ...rest) => (extensions.has(path) ? {} : reader.raw(path, ...rest));
  const [info, served] = await Promise.all([
    reader.raw('/version'),
    discover({ raw }, (_, group) => silentGroups.push(group)),
  ]);
  // Some distributions report a minor such as "36+".
  const own = Number.parseInt(textAt(info, 'minor') ?? '', 10);
  const version = minorVersion(own);
  const exact = findMinor(version);
  const nearest = exact ?? (own > newestMinor ? newestMinor : supportedMinors[0]);
  const { features, builtIn } = emptyCatalog(nearest);
  const message = `The cluster runs Kubernetes ${version}, and the plan follows the rules of ${minorVersion(nearest)}.`;
  return {
    features,
    version,
    served,
    builtIn: builtIn.filter((type) => served.some((one) => isSameResource(one, type) && one.version === type.version)),
    silentGroups,
    unknowns: exact ? [] : [{ type: 'version', message }],
  };
}

export const isSameResource = (a: ResourceType, b: ResourceType): boolean =>
  a.resource === b.resource && a.group === b.group;

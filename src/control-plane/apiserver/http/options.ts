import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { parseInt64 } from '../../../kube/schema/errors/go-number.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type {
  DeleteParameters,
  ListParameters,
  PatchParameters,
  WatchParameters,
  WriteParameters,
} from '../interfaces/core.ts';
import { booleanParameter } from './transport/request-info.ts';

const none = new URLSearchParams();

/**
 * Parses request options from the query. The core validates them.
 * https://kubernetes.io/docs/reference/kubernetes-api/common-parameters/common-parameters/
 */
export function getOptions(query: URLSearchParams = none): { readonly resourceVersion?: string } {
  if (booleanParameter(query, 'export')) {
    throw errors.badRequest('the export parameter, deprecated since v1.14, is no longer supported');
  }
  return { resourceVersion: query.get('resourceVersion') || undefined };
}

export function listOptions(query: URLSearchParams = none, minor?: Minor): ListParameters {
  if (query.size === 0) return {};
  // Lists ignore the timeout, but an invalid one is still rejected.
  integerParameter(query, 'timeoutSeconds');
  // Passed on so that validation can reject it for a list.
  const sendInitialEvents = booleanParameter(query, 'sendInitialEvents');
  return { ...selection(query, minor), ...(sendInitialEvents !== undefined && { sendInitialEvents }) };
}

export function watchOptions(query: URLSearchParams = none, minor?: Minor): WatchParameters {
  return {
    timeoutSeconds: integerParameter(query, 'timeoutSeconds'),
    ...selection(query, minor),
    allowWatchBookmarks: booleanParameter(query, 'allowWatchBookmarks'),
    sendInitialEvents: booleanParameter(query, 'sendInitialEvents'),
  };
}

function selection(query: URLSearchParams, minor: Minor | undefined): ListParameters {
  return {
    labelSelector: query.get('labelSelector') || undefined,
    fieldSelector: query.get('fieldSelector') || undefined,
    shardSelector: (minor && isOnByDefault('ShardedListAndWatch', minor) && query.get('shardSelector')) || undefined,
    resourceVersion: query.get('resourceVersion') || undefined,
    resourceVersionMatch: query.get('resourceVersionMatch') || undefined,
    limit: integerParameter(query, 'limit') || undefined,
    continue: query.get('continue') || undefined,
    projection: query.get('projection') || undefined,
  };
}

export function writeOptions(query: URLSearchParams = none): WriteParameters {
  if (query.size === 0) return {};
  const dryRun = query.getAll('dryRun');
  return {
    dryRun: dryRun.length > 0 ? dryRun : undefined,
    fieldManager: query.get('fieldManager') || undefined,
    fieldValidation: query.get('fieldValidation') || undefined,
  };
}

export function patchOptions(query: URLSearchParams = none): PatchParameters {
  return { ...writeOptions(query), force: booleanParameter(query, 'force') };
}

/** DeleteOptions from the query, used if there is no body. */
export function deleteOptionsOfQuery(query: URLSearchParams = none): DeleteParameters {
  const dryRun = query.getAll('dryRun');
  const preconditions = {
    ...(query.get('uid') && { uid: query.get('uid') as string }),
    ...(query.get('resourceVersion') && { resourceVersion: query.get('resourceVersion') as string }),
  };
  return {
    ...(Object.keys(preconditions).length > 0 && { preconditions }),
    gracePeriodSeconds: integerParameter(query, 'gracePeriodSeconds'),
    orphanDependents: booleanParameter(query, 'orphanDependents'),
    ignoreStoreReadErrorWithClusterBreakingPotential: booleanParameter(
      query,
      'ignoreStoreReadErrorWithClusterBreakingPotential',
    ),
    propagationPolicy: query.get('propagationPolicy') ?? undefined,
    dryRun: dryRun.length > 0 ? dryRun : undefined,
  };
}

function integerParameter(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  try {
    return Number(parseInt64(text));
  } catch (error) {
    throw errors.badRequest((error as Error).message);
  }
}

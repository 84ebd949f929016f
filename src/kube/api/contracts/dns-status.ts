import { jsonParse } from '../../../lib/json-parse.ts';
import { isJsonObject } from '../../schema/json/json.ts';
import type { ConfigMap } from '../core/v1.gen.ts';

/** Exists in kube-system while cluster DNS does not honour a part of its configuration. */
export const DNS_STATUS_CONFIG_MAP = 'skiff-dns-status';

/**
 * A JSON object with a list of problems for each faulty ConfigMap. It is an annotation because a diagnosis reads no values
 * of ConfigMaps.
 */
export const DNS_PROBLEMS_ANNOTATION = 'skiff.dev/dns-problems';

export function dnsProblemsIn(status: ConfigMap | undefined): Map<string, string[]> {
  try {
    const report: unknown = jsonParse(status?.metadata.annotations?.[DNS_PROBLEMS_ANNOTATION] ?? '{}');
    const entries = Object.entries(isJsonObject(report) ? report : {});
    return new Map(entries.map(([name, problems]) => [name, Array.isArray(problems) ? problems.map(String) : []]));
  } catch {
    return new Map();
  }
}

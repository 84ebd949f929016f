import { getOrCreate } from '../../../utils/get-or-create.ts';
import { readKeyPair } from '../model/key-pair.ts';
import type { Certificate, Hostname, HttpListener, ObjectRef } from '../model/model.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import type { Warning } from './annotation-reader.ts';
import { CLASS_NAME } from './class.ts';
import type { IngressEntry, TranslatedIngress } from './translate-ingress.ts';

export const OWNER: ObjectRef = { kind: 'IngressClass', namespace: '', name: CLASS_NAME };

export interface MergedIngresses {
  readonly listeners: readonly HttpListener[];
  /** Warnings that come from the Ingresses together, by their `source`. */
  readonly conflicts: ReadonlyMap<ObjectRef, readonly Warning[]>;
}

/** Exact paths, then longer before shorter ones, then default backends. */
function precedence({ path, https }: IngressEntry): number {
  if (path === undefined) return -1;
  return https.match.path.type === 'Exact' ? Number.MAX_SAFE_INTEGER : path.replace(/\/$/, '').length;
}

/** Combines Ingresses, oldest first, into the HTTP and HTTPS listeners. In a conflict the older one wins. */
export function mergeIngresses(
  ingresses: readonly TranslatedIngress[],
  references: References,
  settings: Settings,
): MergedIngresses {
  const conflicts = new Map<ObjectRef, Warning[]>();
  if (ingresses.length === 0) return { listeners: [], conflicts };
  const byHost = new Map<Hostname | undefined, IngressEntry[]>();
  for (const { entries } of ingresses)
    for (const entry of entries) getOrCreate(byHost, entry.hostname, () => []).push(entry);
  const fallback = byHost.get(undefined)?.find(({ path }) => path === undefined);
  for (const [hostname, entries] of byHost) {
    if (entries.length > 1)
      reportDuplicates(
        entries.sort((a, b) => precedence(b) - precedence(a)),
        conflicts,
      );
    if (fallback && hostname !== undefined) entries.push(fallback);
  }

  const certificates: Certificate[] = ingresses.flatMap((ingress) => ingress.certificates);
  const { defaultCertificate: name, address, httpPort, httpsPort } = settings;
  const secret = name && references.secret(name.namespace, name.name);
  const keyPair = secret && readKeyPair(secret).value;
  if (keyPair) certificates.push({ keyPair });
  else if (name) {
    const message = `The default-certificate ${name.namespace}/${name.name} is missing or invalid; a self-signed one is served.`;
    for (const { source } of ingresses)
      getOrCreate(conflicts, source, () => []).push({ reason: 'InvalidDefaultCertificate', message });
  }
  const listener = (name: 'http' | 'https', port: number | undefined): HttpListener[] => {
    if (!port) return [];
    const virtualHosts = Array.from(byHost, ([hostname, entries]) => ({
      hostname,
      rules: entries.map((entry) => entry[name]),
    }));
    return [
      {
        owner: OWNER,
        name,
        protocol: 'HTTP',
        address,
        port,
        tls: name === 'https' ? { certificates } : undefined,
        virtualHosts,
      },
    ];
  };
  return { listeners: [...listener('http', httpPort), ...listener('https', httpsPort)], conflicts };
}

function reportDuplicates(entries: readonly IngressEntry[], conflicts: Map<ObjectRef, Warning[]>): void {
  const owners = new Map<string, ObjectRef>();
  for (const { path, hostname = 'every host', https } of entries) {
    if (path === undefined) continue;
    const { type, value } = https.match.path;
    const owner = getOrCreate(
      owners,
      `${type} ${type === 'Prefix' ? value.replace(/\/$/, '') : value}`,
      () => https.source,
    );
    if (owner === https.source) continue;
    const message = `Path ${path} of ${hostname.replace('?', '*')} is served by the older Ingress ${owner.namespace}/${owner.name}.`;
    getOrCreate(conflicts, https.source, () => []).push({ reason: 'PathConflict', message });
  }
}

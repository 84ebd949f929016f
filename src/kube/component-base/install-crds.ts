import type { Clock } from '../../lib/async/clock.ts';
import { type CustomResourceDefinition, customresourcedefinitions } from '../api/apiextensions/v1.gen.ts';
import { findCondition } from '../api/machinery/conditions.ts';
import { unlessNotFound } from '../api/machinery/errors.ts';
import type { Client } from '../client/client.ts';
import type { CrdManifest } from './crd-schema.ts';
import { isSkiffManager, ownsSpec, shareCrd } from './share-crd.ts';

/** Names the add-on that installed a CRD and may update it. */
export const OWNER_LABEL = 'skiff.dev/addon';
const ESTABLISH_TIMEOUT_MS = 30_000;

export interface CrdInstallation {
  readonly addon: string;
  readonly crds: readonly CrdManifest[];
  /** Standard APIs that several controllers can share. A definition that another has created or changed is left to it. */
  readonly shared?: readonly CrdManifest[];
}

/**
 * Creates or upgrades an add-on's CRDs and waits until they are served. Needs get, create and patch on their names.
 * Throws, and changes nothing, if one of `crds` was installed by something else: its controller would compete.
 */
export async function installCrds(
  client: Client,
  clock: Clock,
  { addon, crds, shared = [] }: CrdInstallation,
): Promise<void> {
  const api = client.resource(customresourcedefinitions);
  const own: CrdManifest[] = [];
  for (const crd of [...crds, ...shared]) {
    const { name } = crd.metadata;
    const existing = await api.get('', name).catch(unlessNotFound);
    if (!existing || isOwn(existing, addon, shared.includes(crd))) own.push(crd);
    else if (crds.includes(crd))
      throw new Error(
        `the CRD ${name} belongs to another installation; disable the add-on ${addon}. Uninstalling the other with its CRDs would erase all their objects`,
      );
  }
  for (const crd of own) {
    const body = { ...crd, metadata: { ...crd.metadata, labels: { [OWNER_LABEL]: addon } } };
    await api.patch('', crd.metadata.name, { type: 'apply', body }, { fieldManager: `skiff-${addon}`, force: true });
  }
  for (const { metadata } of own) await waitUntilEstablished(client, metadata.name, clock);
  for (const { metadata } of shared) await shareCrd(client, addon, metadata.name);
}

/** The label outlasts an installation over the CRD. An add-on needs its own schema, so a mere edit of that is reverted. */
const isOwn = ({ metadata }: CustomResourceDefinition, addon: string, isShared: boolean): boolean =>
  metadata.labels?.[OWNER_LABEL] === addon &&
  !metadata.managedFields?.some(
    (entry) =>
      ownsSpec(entry) &&
      !isSkiffManager(entry, addon) &&
      (isShared || metadata.annotations?.['meta.helm.sh/release-name']),
  );

export async function waitUntilEstablished(client: Client, name: string, clock: Clock): Promise<void> {
  const deadline = clock.now() + ESTABLISH_TIMEOUT_MS;
  while (clock.now() < deadline) {
    const { status } = await client.resource(customresourcedefinitions).get('', name);
    if (findCondition(status?.conditions, 'Established')?.status === 'True') return;
    await clock.sleep(20);
  }
  throw new Error(`the CRD ${name} is not established; see "kubectl describe crd ${name}"`);
}

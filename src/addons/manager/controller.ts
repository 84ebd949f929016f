import { type ConfigMap, configmaps } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import type { Addon, ServerServices } from '../../kube/component-base/addon.ts';
import { ComponentManager } from '../../kube/component-base/component.ts';
import { deepEqual } from '../../kube/schema/json/equal.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Minor } from '../../lib/kubernetes-version.ts';
import { controlPlaneParts } from './parts.ts';
import { AddonRbac, controlPlaneUser } from './rbac.ts';
import { type AddonHost, AddonRunner, openContext, throwFailures } from './runner.ts';
import {
  ADDON_NAMESPACE,
  ADDON_SETTINGS,
  ADDON_STATUS,
  decideAddons,
  decodeStatuses,
  encodeStatuses,
} from './state.ts';
import { type AddonLoop, startAddonLoop } from './sync-loop.ts';

export interface AddonControllerOptions extends AddonHost {
  /** May create roles with any permission. */
  readonly client: Client;
  readonly addons: readonly Addon[];
  readonly disabledByFlag: readonly string[];
  readonly services: ServerServices;
  readonly minor?: Minor;
  /** Called after each attempt to grant the add-ons' permissions. */
  onGranted?(): void;
}

/** Runs once per cluster: turns the settings into RBAC objects, running controllers and the status that others follow. */
export function startAddonController(options: AddonControllerOptions): AddonLoop {
  const { client, informers, addons, disabledByFlag, minor } = options;
  const rbac = new AddonRbac(client, informers);
  const runner = new AddonRunner(options, controlPlaneParts(addons, 'startOnLeader', options.services));
  const api = client.resource(configmaps);

  async function reconcile(): Promise<void> {
    const [settings, status] = await Promise.all(
      [ADDON_SETTINGS, ADDON_STATUS].map((name) => findConfigMap(client, name)),
    );
    const previous = decodeStatuses(status?.data);
    const next = decideAddons({ addons, settings: settings?.data ?? {}, disabledByFlag, previous, minor });
    const isEnabled = (name: string) => next.get(name)?.enabled ?? false;
    // Without a status, a default add-on may have run under an earlier release.
    const leaving = addons.filter(
      ({ name, enabledByDefault }) => !isEnabled(name) && (previous.get(name)?.enabled ?? enabledByDefault),
    );
    const enabled = addons.filter(({ name }) => isEnabled(name));
    await rbac.sync([...enabled, ...leaving]);
    options.onGranted?.();
    const failures = await runner.sync(isEnabled);
    for (const addon of leaving) {
      await cleanUp(options, addon).catch((error: unknown) => failures.set(addon.name, messageOf(error)));
    }
    // An add-on counts as enabled until its cleanup has succeeded.
    for (const [name, problem] of failures) next.set(name, { ...next.get(name), enabled: true, problem });
    if (leaving.length > 0) await rbac.sync(addons.filter(({ name }) => isEnabled(name)));
    const data = encodeStatuses(next);
    if (!status) await api.create(ADDON_NAMESPACE, { metadata: { name: ADDON_STATUS }, data });
    else if (!deepEqual(status.data, data)) await api.update({ ...status, data });
    throwFailures(failures);
  }

  return startAddonLoop(options, {
    name: 'addon-controller',
    subscribe(trigger) {
      const notify = ({ metadata: { name } }: ConfigMap) => {
        if (name === ADDON_SETTINGS || name === ADDON_STATUS) trigger();
      };
      const handler = { onAdd: notify, onUpdate: notify, onDelete: notify };
      trigger();
      return [
        informers.informer(configmaps, { namespace: ADDON_NAMESPACE }).addHandler(handler),
        ...rbac.onChange(trigger),
      ];
    },
    reconcile: () => reconcile().finally(options.onGranted),
    afterStop: () => runner.stop(),
  });
}

async function cleanUp(host: AddonHost, addon: Addon): Promise<void> {
  const { name, controlPlane } = addon;
  if (!controlPlane?.cleanUp) return;
  const manager = new ComponentManager();
  const part = { name, user: controlPlaneUser(addon), permissions: controlPlane.permissions };
  await controlPlane.cleanUp(openContext(host, part, manager)).finally(() => manager.stop());
}

export function findConfigMap(client: Client, name: string): Promise<ConfigMap | undefined> {
  return client.resource(configmaps).get(ADDON_NAMESPACE, name).catch(unlessNotFound);
}

import { isFederationTemplate } from '../../../kube/api/contracts/federation-template.ts';
import { defaultClass } from '../../../kube/api/helpers/default-class.ts';
import { type Ingress, type IngressClass, ingressclasses, ingresses } from '../../../kube/api/networking/v1.gen.ts';
import { createEventRecorder, type EventBroadcaster } from '../../../kube/client/recorder.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import type { Timer } from '../../../lib/async/clock.ts';
import { startLoop } from '../state/loop.ts';
import type { Warning } from './annotations/annotation-reader.ts';
import {
  CLASS_NAME,
  classNameOf,
  dialectNamed,
  isOwnClass,
  ORIGINAL_CONTROLLERS,
  ownClassLookup,
} from './classes/class.ts';
import { seemsInternal } from './classes/class-allowlist.ts';

/** How long another controller may take to give an Ingress an address. */
const GRACE_MS = 300_000;
/** Events expire after an hour. */
const REPEAT_MS = 3_000_000;

/** The command that makes Skiff serve a class. For an internal one, it fails until the user fills in the addresses. */
export function serveCommand(name: string, like = dialectNamed(name)): string {
  const controller = like && like === dialectNamed(name) ? '' : ` --like ${like ?? 'nginx'}`;
  return `skiff ingress serve ${name}${controller}${seemsInternal(name) ? ' --allow-from YOUR_CIDRS' : ''}`;
}

const hasAddress = ({ status }: Ingress) => Boolean(status.loadBalancer.ingress?.length);

/** For an Ingress that Skiff does not serve. Without its class, an address may be left from a removed controller. */
export function lacksController(ingress: Ingress, classes: readonly IngressClass[]): boolean {
  const name = classNameOf(ingress);
  const hasClass = name === undefined ? defaultClass(classes) : classes.some(({ metadata }) => metadata.name === name);
  return !isFederationTemplate(ingress) && !(hasClass && hasAddress(ingress));
}

/** Why nothing serves an Ingress, with the remedy. An address shows that some controller does, even without a class. */
export function unservedWarning(
  ingress: Ingress,
  classes: readonly IngressClass[],
  now: number,
  isAddressStale = false,
): Warning | undefined {
  if ((hasAddress(ingress) && !isAddressStale) || isFederationTemplate(ingress)) return undefined;
  const name = classNameOf(ingress);
  const found = name === undefined ? defaultClass(classes) : classes.find(({ metadata }) => metadata.name === name);
  const useOwn = `set spec.ingressClassName to ${CLASS_NAME}`;
  const caution = 'Skiff serves a class to everyone who reaches a node, unless --allow-from limits that.';
  if (!found) {
    const message =
      name === undefined
        ? `The Ingress names no class, and no IngressClass is the default, so Skiff does not serve it. To serve it, ${useOwn}.`
        : /^[a-z\d][-a-z\d.]{0,252}$/.test(name)
          ? `IngressClass ${name} does not exist, so Skiff does not serve the Ingress. Run "${serveCommand(name)}". ${caution}`
          : "The Ingress's class is not a valid name, so Skiff does not serve it. Correct the name.";
    return { reason: 'IngressClassNotFound', message };
  }
  if (isOwnClass(found) || now - Date.parse(ingress.metadata.creationTimestamp) < GRACE_MS) return undefined;
  const { metadata, spec } = found;
  const like = ORIGINAL_CONTROLLERS.get(spec.controller);
  const remedy = like
    ? `Install it, or uninstall it with its IngressClass and run "${serveCommand(metadata.name, like)}". ${caution}`
    : 'Check that it is installed and running.';
  return {
    reason: 'IngressNotServed',
    message: `The controller ${spec.controller} of IngressClass ${metadata.name} has not given the Ingress an address. ${remedy}`,
  };
}

/** Records an event for each Ingress that nothing serves. */
export function watchUnserved(context: AddonContext): Running {
  const { informers, clock } = context;
  const [classInformer, ingressInformer] = [informers.informer(ingressclasses), informers.informer(ingresses)];
  let recorder: EventBroadcaster | undefined;
  /** When each warning that still holds was recorded, by UID and message. */
  let recorded = new Map<string, number>();
  let timer: Timer | undefined;
  /** Classes that were deleted under their Ingresses, as by an uninstall, which leaves the addresses. */
  let deleted = new Set<string | undefined>();
  const loop = startLoop(context, 'ingress-unserved', async () => {
    const classes = classInformer.store.list();
    // Skiff's class is about to be created, and may become the default.
    if (!classInformer.synced || !ingressInformer.synced || !classInformer.store.get('', CLASS_NAME)) return;
    const [now, before] = [clock.now(), recorded];
    const all = ingressInformer.store.list();
    const isServed = ownClassLookup(classes);
    deleted = new Set(
      all.map(classNameOf).filter((name) => deleted.has(name) && !classInformer.store.get('', name ?? '')),
    );
    const waiting = all.filter(
      (ingress) => !isServed(ingress) && (!hasAddress(ingress) || deleted.has(classNameOf(ingress))),
    );
    recorded = new Map();
    for (const ingress of waiting) {
      const warning = unservedWarning(ingress, classes, now, deleted.has(classNameOf(ingress)));
      if (!warning) continue;
      const key = `${ingress.metadata.uid} ${warning.message}`;
      const last = before.get(key) ?? -REPEAT_MS;
      const isDue = now - last >= REPEAT_MS;
      recorded.set(key, isDue ? now : last);
      recorder ??= createEventRecorder({ ...context, component: 'skiff-ingress' });
      if (isDue) recorder.event(ingress, 'Warning', warning.reason, warning.message);
    }
    timer?.stop();
    if (waiting.length > 0) timer = clock.after(GRACE_MS, () => loop.trigger());
  });
  const trigger = () => loop.trigger();
  const onIngress = (ingress: Ingress) =>
    hasAddress(ingress) || ownClassLookup(classInformer.store.list())(ingress) || trigger();
  const onDelete = ({ metadata }: IngressClass) => {
    deleted.add(metadata.name);
    trigger();
  };
  const removers = [
    classInformer.addHandler({ onAdd: trigger, onUpdate: trigger, onDelete }),
    ingressInformer.addHandler({ onAdd: onIngress, onUpdate: (_, ingress) => onIngress(ingress) }),
  ];
  Promise.all([classInformer.hasSynced, ingressInformer.hasSynced]).then(trigger, () => {});
  return {
    async stop() {
      for (const remove of removers) remove();
      await loop.stop();
      timer?.stop();
      await recorder?.stop();
    },
  };
}

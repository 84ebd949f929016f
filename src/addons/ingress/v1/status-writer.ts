import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import {
  type Ingress,
  type IngressLoadBalancerIngress,
  ingressclasses,
  ingresses,
} from '../../../kube/api/networking/v1.gen.ts';
import { createEventRecorder, type EventBroadcaster } from '../../../kube/client/recorder.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Timer } from '../../../lib/async/clock.ts';
import { refKey } from '../model/model.ts';
import { socketKey } from '../model/sockets.ts';
import type { NodeReport, SourceContext } from '../model/source.ts';
import type { Warning } from './annotations/annotation-reader.ts';
import { dialectOf, OWNER } from './classes/class.ts';
import type { MergedIngresses } from './merge.ts';
import { defaultBodySizeMessage, setsBodySize } from './nginx/default-body-size.ts';
import { addressesFor, listenerWarnings } from './status.ts';
import { RETRY_MS, StatusContest } from './status-contest.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

const CONCURRENT_WRITES = 16;

const contested = (manager: string): Warning => ({
  reason: 'OtherIngressController',
  message: `Another controller (field manager "${manager}") also writes the addresses of this Ingress, so Skiff leaves them to it and goes on serving. Set spec.ingressClassName, and limit that controller to its own class.`,
});

/** Writes the addresses of Ingresses, and records each of their warnings once. */
export class StatusWriter {
  readonly #context: SourceContext;
  readonly #recorder: EventBroadcaster;
  /** The UID and message of each warning that still holds. */
  #recorded = new Set<string>();
  readonly #contest = new StatusContest();
  #retry: Timer | undefined;
  #served: readonly TranslatedIngress[] = [];

  constructor(context: SourceContext) {
    this.#context = context;
    this.#recorder = createEventRecorder({ ...context, component: 'skiff-ingress' });
  }

  async write(
    served: readonly TranslatedIngress[],
    merged: MergedIngresses,
    reports: readonly NodeReport[],
  ): Promise<void> {
    const { store } = this.#context.informers.informer(ingresses);
    const { clock, informers, changed } = this.#context;
    const classes = informers.informer(ingressclasses).store.list();
    this.#contest.begin(store.list(), classes, clock.now());
    const keys = merged.listeners.map(socketKey);
    // Ignore the reports of nodes that serve only Gateways so far.
    const nodes = reports.filter(
      ({ sockets, problems }) =>
        keys.some((key) => sockets.includes(key)) || problems.some(({ object }) => object.kind === OWNER.kind),
    );
    const common = listenerWarnings(nodes);
    const refused = Map.groupBy(
      nodes.flatMap(({ problems }) => problems),
      ({ object }) => refKey(object),
    );
    const healthy = addressesFor(nodes, merged.listeners, []);
    const recorded = new Set<string>();
    const writes: [Ingress, IngressLoadBalancerIngress[]][] = [];
    for (const { source, warnings: own, certificates } of served) {
      const ingress = store.get(source.namespace, source.name);
      if (!ingress) continue;
      const conflicts = merged.conflicts.get(source) ?? [];
      const refusals = [source, ...certificates.map(({ keyPair }) => keyPair.source)]
        .flatMap((object) => refused.get(refKey(object)) ?? [])
        .map(
          ({ object, message }): Warning => ({
            reason: object.kind === 'Secret' ? 'InvalidCertificate' : 'InvalidRule',
            // A node's report may have only the start of a message that the leader knows.
            message: conflicts.find((one) => one.message.startsWith(message))?.message ?? message,
          }),
        );
      const warnings = [...own, ...conflicts, ...refusals, ...common];
      const rival = this.#contest.rivalOf(ingress);
      for (const { reason, message } of rival === undefined ? warnings : [...warnings, contested(rival)]) {
        const key = `${ingress.metadata.uid} ${reason} ${message}`;
        if (!this.#recorded.has(key) && !recorded.has(key)) this.#recorder.event(ingress, 'Warning', reason, message);
        recorded.add(key);
      }
      if (rival !== undefined) {
        this.#retry ??= clock.after(RETRY_MS, () => {
          this.#retry = undefined;
          changed();
        });
        continue;
      }
      const addresses = warnings.length > 0 ? addressesFor(nodes, merged.listeners, warnings) : healthy;
      if (!deepEqual(ingress.status.loadBalancer.ingress ?? [], addresses)) writes.push([ingress, addresses]);
    }
    for (const one of classes) {
      const { uid, name, annotations } = one.metadata;
      if (dialectOf(one) !== 'nginx' || setsBodySize(annotations)) continue;
      if (!this.#recorded.has(uid))
        this.#recorder.event(one, 'Warning', 'DefaultDiffers', defaultBodySizeMessage(name));
      recorded.add(uid);
    }
    this.#recorded = recorded;
    writes.push(...this.#released(served, reports).map((ingress): [Ingress, []] => [ingress, []]));
    await this.#writeAll(writes.values());
    this.#served = served;
  }

  stop(): Promise<void> {
    this.#retry?.stop();
    return this.#recorder.stop();
  }

  /** The Ingresses that have moved to another class and still show Skiff's addresses. */
  #released(served: readonly TranslatedIngress[], reports: readonly NodeReport[]): Ingress[] {
    const { store } = this.#context.informers.informer(ingresses);
    const current = new Set(served.map(({ source }) => store.get(source.namespace, source.name)));
    const isOurs = ({ ip = '' }: IngressLoadBalancerIngress) =>
      ip !== '' && (reports.length === 0 || reports.some(({ addresses }) => addresses.includes(ip)));
    return this.#served.flatMap(({ source }) => {
      const ingress = store.get(source.namespace, source.name);
      return ingress && !current.has(ingress) && ingress.status.loadBalancer.ingress?.every(isOurs) ? [ingress] : [];
    });
  }

  /** One failure does not keep the others from being written. */
  async #writeAll(writes: Iterable<[Ingress, IngressLoadBalancerIngress[]]>): Promise<void> {
    const api = this.#context.client.resource(ingresses);
    const failures: unknown[] = [];
    const work = async () => {
      for (const [ingress, addresses] of writes) {
        const loadBalancer = addresses.length > 0 ? { ingress: addresses } : {};
        await api
          .updateStatus({ ...ingress, status: { loadBalancer } })
          .then((after) => this.#contest.wrote(ingress, after))
          .catch((error: unknown) => {
            if (!isNotFound(error)) failures.push(error);
          });
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_WRITES }, work));
    if (failures.length > 0) throw failures[0];
  }
}

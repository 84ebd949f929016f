import { type PodCertificateRequest, podcertificaterequests } from '../../../../kube/api/certificates/v1.gen.ts';
import type { Pod, PodCertificateProjection } from '../../../../kube/api/core/v1.gen.ts';
import { outcomeOf, REQUEST_LIFETIME_MS } from '../../../../kube/api/helpers/pod-certificates.ts';
import type { Client } from '../../../../kube/client/client.ts';
import { Informer, type InformerDependencies } from '../../../../kube/client/informer.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { timeToMs } from '../../../../kube/schema/scalars/time.ts';
import { within } from '../../../../lib/async/hedge.ts';
import { getOrCreate } from '../../../../lib/collections/get-or-create.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import { pemBlocks } from '../../../../lib/x509/pem-blocks.ts';
import { pem } from '../../../../lib/x509/x509.ts';
import { podDescription } from '../../container/pod.ts';
import type { ReportWarning } from '../util/report-warning.ts';
import { requestCertificate } from './request.ts';
import { SharedInformer } from './shared-informer.ts';

/** How long a starting pod waits for its signer before the mount fails and backs off. */
const ANSWER_TIMEOUT_MS = 5000;
const RETRY_MS = 60_000;
/** Spreads the renewals of pods that started together. */
const JITTER_MS = 5 * 60_000;
const OVERDUE_MS = 10 * 60_000;

export interface Credential {
  /** PEM. */
  readonly key: string;
  readonly chain: string;
  /** Milliseconds since the epoch, like `refreshAt`. */
  readonly notAfter: number;
  /** When to call `get` again. */
  readonly refreshAt: number;
}

interface Request {
  readonly name: string;
  readonly key: string;
  /** When a new request replaces this one, if it is refused or unanswered. */
  readonly abandonAt: number;
  readonly answered: PromiseWithResolvers<void>;
  /** Kept, because the object may be deleted before the next mount. */
  answer?: PodCertificateRequest;
}

/** The state of one podCertificate source. */
interface Slot {
  current?: Credential;
  request?: Request;
  /** The reasons of the events about `current`, each of which is recorded once. */
  reported?: Set<string>;
}

/**
 * Requests and renews pod certificates. Keys are only in memory and in the pod's tmpfs, so a restarted agent requests
 * new ones. https://kubernetes.io/docs/concepts/storage/projected-volumes/#podcertificate
 */
export class PodCertificates {
  readonly #client: Client;
  readonly #dependencies: InformerDependencies;
  readonly #onChange: (podUid: string) => void;
  readonly #warn: ReportWarning;
  /** By pod UID, then by source. */
  readonly #slots = new Map<string, Map<string, Slot>>();
  #requests: SharedInformer<PodCertificateRequest> | undefined;

  /** `onChange` is called when a signer answers a pod's request. */
  constructor(
    client: Client,
    dependencies: InformerDependencies,
    onChange: (podUid: string) => void,
    warn: ReportWarning,
  ) {
    this.#client = client;
    this.#dependencies = dependencies;
    this.#onChange = onChange;
    this.#warn = warn;
  }

  /** `id` identifies the source within the pod. Rejects while there is no valid certificate. */
  async get(pod: Pod, id: string, source: PodCertificateProjection): Promise<Credential> {
    const { clock, log } = this.#dependencies;
    const slots = getOrCreate(this.#slots, pod.metadata.uid, () => new Map<string, Slot>());
    const slot = getOrCreate(slots, id, (): Slot => ({}));
    const { current } = slot;
    if (current && clock.now() < current.refreshAt) return current;
    try {
      return await this.#renew(pod, slot, source);
    } catch (error) {
      if (current && clock.now() >= current.refreshAt + OVERDUE_MS)
        this.#warnOnce(pod, slot, 'CertificateOverdueForRefresh', 'PodCertificate refresh overdue');
      if (current && clock.now() >= current.notAfter)
        this.#warnOnce(pod, slot, 'CertificateExpired', 'PodCertificate expired');
      if (!current || clock.now() >= current.notAfter) throw error;
      const isPending = slot.request && !slot.request.answer;
      const about = { pod: podDescription(pod), why: messageOf(error) };
      log[isPending ? 'debug' : 'warn'](about, 'pod certificate not renewed yet, keeping the current one');
      return { ...current, refreshAt: Math.min(clock.now() + RETRY_MS, current.notAfter) };
    }
  }

  forget(podUid: string): void {
    this.#slots.delete(podUid);
    this.#requests?.release(podUid);
  }

  stop(): void {
    this.#requests?.stop();
  }

  #warnOnce(pod: Pod, slot: Slot, reason: string, message: string): void {
    slot.reported ??= new Set();
    if (!slot.reported.has(reason)) this.#warn(pod, reason, message);
    slot.reported.add(reason);
  }

  async #renew(pod: Pod, slot: Slot, source: PodCertificateProjection): Promise<Credential> {
    const { clock, random = Math.random } = this.#dependencies;
    if (!slot.request || clock.now() >= slot.request.abandonAt) await this.#request(pod, slot, source);
    const { name = '', key = '', answer } = slot.request ?? {};
    const outcome = answer && outcomeOf(answer);
    if (!outcome)
      throw new Error(
        `credential bundle is not issued yet: no controller for the signer ${quote(source.signerName)} has answered PodCertificateRequest ${name}`,
      );
    const { certificateChain: chain, notAfter, beginRefreshAt } = answer.status;
    if (!chain || !notAfter || !beginRefreshAt) {
      const message = `PodCertificateRequest ${name} is ${outcome.type}: reason=${quote(outcome.reason)} message=${quote(outcome.message)}`;
      this.#warnOnce(pod, slot, outcome.type, message);
      throw new Error(message);
    }
    slot.request = undefined;
    slot.reported = undefined;
    slot.current = {
      key,
      // Some PEM readers fail on text between the blocks.
      chain: pemBlocks(chain)
        .map(({ bytes }) => pem('CERTIFICATE', bytes))
        .join(''),
      notAfter: timeToMs(notAfter),
      refreshAt: timeToMs(beginRefreshAt) + random() * JITTER_MS,
    };
    return slot.current;
  }

  async #request(pod: Pod, slot: Slot, source: PodCertificateProjection): Promise<void> {
    const { clock } = this.#dependencies;
    const { namespace = '', uid } = pod.metadata;
    slot.request = undefined;
    this.#requests ??= new SharedInformer(() => this.#watch(pod.spec.nodeName ?? ''));
    const { store } = this.#requests.use(uid);
    const created = await requestCertificate(this.#client, pod, source);
    const answered = Promise.withResolvers<void>();
    slot.request = { ...created, abandonAt: clock.now() + REQUEST_LIFETIME_MS, answered };
    // The answer may have arrived before the response to the create.
    const early = store.get(namespace, created.name);
    if (early) this.#observe(early);
    if (!slot.current) await within(clock, ANSWER_TIMEOUT_MS, answered.promise);
  }

  #watch(nodeName: string): Informer<PodCertificateRequest> {
    const options = { fieldSelector: `spec.nodeName=${nodeName}` };
    const informer = new Informer(this.#client.resource(podcertificaterequests), options, this.#dependencies);
    informer.addHandler({ onAdd: (one) => this.#observe(one), onUpdate: (_, one) => this.#observe(one) });
    return informer;
  }

  #observe(object: PodCertificateRequest): void {
    if (!outcomeOf(object)) return;
    for (const { request } of this.#slots.get(object.spec.podUID)?.values() ?? []) {
      if (request?.name !== object.metadata.name || request.answer) continue;
      request.answer = object;
      request.answered.resolve();
      this.#onChange(object.spec.podUID);
    }
  }
}

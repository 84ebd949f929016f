import type { RequestOptions } from 'node:https';
import { urlToHttpOptions } from 'node:url';
import type { Container, Pod } from '../../../kube/api/core/v1.gen.ts';
import { postRequest } from '../../../kube/component-base/webhook/post.ts';
import { type HttpResponse, WebhookCallError } from '../../../kube/component-base/webhook/response.ts';
import { plainHttp, transportProblem } from '../../../kube/component-base/webhook/transport-problem.ts';
import { parseJson } from '../../../kube/schema/json/json.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { proxyAgent } from '../../../lib/net/proxy/agent.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import { type ExtenderConfiguration, httpUrl, type Verb } from '../config/extenders.ts';
import { type Candidate, candidate } from '../framework/preemption.ts';
import { maxNodeScore } from '../framework/types.ts';
import { type FilterResult, readFilterResult, readPriorities, readVictims, throwIfFailed } from './results.ts';

/** Extenders score from 0 to this. */
const MAX_EXTENDER_PRIORITY = 10;
/** A response may be twice the size of the request, whose nodes it repeats, plus this many bytes. */
const SPARE_BYTES = 10 * 1024 * 1024;
/** As in Go's HTTP client. */
const MAX_REDIRECTS = 10;

/**
 * Client for a scheduler extender, with kube-scheduler's protocol and error messages.
 * https://github.com/kubernetes/design-proposals-archive/blob/main/scheduling/scheduler_extender.md
 */
export class HttpExtender {
  readonly config: ExtenderConfiguration;
  /** Its URL, without user and password. */
  readonly name: string;
  readonly #clock: Clock;
  readonly #http = proxyAgent('http:', { keepAlive: true });
  readonly #https = proxyAgent('https:', { keepAlive: true });
  readonly #calls = new Set<AbortController>();
  #isClosed = false;

  constructor(config: ExtenderConfiguration, clock: Clock) {
    this.config = config;
    this.#clock = clock;
    const url = httpUrl(config.urlPrefix);
    this.name = url ? url.origin + url.pathname.replace(/\/+$/, '') : config.urlPrefix.replace(/^.*@/s, '');
  }

  /** True for all pods, or with managedResources only for pods that request one of them. */
  isInterested({ spec }: Pod): boolean {
    const { managedResources = [] } = this.config;
    const asks = ({ resources }: Container) =>
      managedResources.some(
        ({ name = '' }) => (resources?.requests?.[name] ?? resources?.limits?.[name]) !== undefined,
      );
    return managedResources.length === 0 || spec.containers.some(asks) || spec.initContainers?.some(asks) === true;
  }

  async filter(pod: Pod, nodes: readonly NodeInfo[]): Promise<FilterResult> {
    const result = readFilterResult(
      await this.#post('filterVerb', this.#args(pod, nodes)),
      this.config.nodeCacheCapable,
    );
    const sent = new Set(nodes.map(({ name }) => name));
    const unknown = result.nodeNames.find((name) => !sent.has(name));
    if (unknown === undefined) return result;
    throw new Error(
      `extender ${quote(this.name)} claims a filtered node ${quote(unknown)} which is not found in the input node list`,
    );
  }

  /** By node name; weighted, and on the scale of the plugins' scores. */
  async prioritize(pod: Pod, nodes: readonly NodeInfo[]): Promise<ReadonlyMap<string, number>> {
    const scores = readPriorities(await this.#post('prioritizeVerb', this.#args(pod, nodes)));
    const factor = ((this.config.weight ?? 0) * maxNodeScore) / MAX_EXTENDER_PRIORITY;
    return new Map([...scores].map(([node, score]) => [node, score * factor]));
  }

  /** The candidates that it accepts, with its victims. */
  async preempt(pod: Pod, candidates: readonly Candidate[]): Promise<readonly Candidate[]> {
    const byNode = (show: (victim: Pod) => object) =>
      Object.fromEntries(
        candidates.map(({ node, victims, violations }) => [
          node.name,
          { Pods: victims.map((victim) => show(victim.pod)), NumPDBViolations: violations },
        ]),
      );
    const { nodeCacheCapable } = this.config;
    const answer = await this.#post('preemptVerb', {
      Pod: pod,
      NodeNameToVictims: nodeCacheCapable ? null : byNode((victim) => victim),
      NodeNameToMetaVictims: nodeCacheCapable ? byNode(({ metadata }) => ({ UID: metadata.uid })) : null,
    });
    const agreed = readVictims(answer);
    return candidates.flatMap(({ node, victims: sent }) => {
      const named = agreed.get(node.name);
      if (!named) return [];
      const victims = [...new Set(named.uids)].map((uid) => {
        const victim = node.pods.get(uid) ?? sent.find((one) => one.pod.metadata.uid === uid);
        if (victim) return victim;
        throw new Error(
          `extender: ${this.name} claims to preempt pod (UID: ${uid}) on node: ${node.name}, but the pod is not found on that node`,
        );
      });
      return candidate(node, victims, named.violations);
    });
  }

  async bind({ metadata: { name, namespace, uid } }: Pod, nodeName: string): Promise<void> {
    throwIfFailed(
      await this.#post('bindVerb', { PodName: name, PodNamespace: namespace, PodUID: uid, Node: nodeName }),
    );
  }

  /** Rejects calls in flight and later ones. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.abort('context canceled');
    this.#http.destroy();
    this.#https.destroy();
  }

  /** Builds the ExtenderArgs request body. */
  #args(pod: Pod, nodes: readonly NodeInfo[]): object {
    return this.config.nodeCacheCapable
      ? { Pod: pod, Nodes: null, NodeNames: nodes.map(({ name }) => name) }
      : { Pod: pod, Nodes: { metadata: {}, items: nodes.flatMap(({ node }) => node ?? []) }, NodeNames: null };
  }

  async #post(which: Verb, args: object): Promise<unknown> {
    if (this.#isClosed) throw new Error('context canceled');
    const { [which]: verb, urlPrefix, timeoutMs } = this.config;
    const url = `${this.name}/${verb}`;
    const call = new AbortController();
    const timer = this.#clock.after(timeoutMs, () => call.abort('context deadline exceeded'));
    this.#calls.add(call);
    const target = `${urlPrefix.replace(/\/+$/, '')}/${verb}`;
    const { status, body } = await this.#follow(target, Buffer.from(JSON.stringify(args)), call.signal)
      .catch((error: unknown) => {
        throw new Error(`Post ${quote(url)}: ${messageOf(error)}`);
      })
      .finally(() => {
        timer.stop();
        this.#calls.delete(call);
      });
    const failed = `failed ${verb} with extender at URL ${url}`;
    if (status !== 200) throw new Error(`${failed}, code ${status}`);
    try {
      return parseJson(body.toString());
    } catch {
      throw new Error(`${failed}, the response is not JSON`);
    }
  }

  /** Follows redirects as Go does: 307 and 308 repeat the request, and 301 to 303 turn it into a GET. */
  async #follow(target: string, request: Buffer, signal: AbortSignal): Promise<HttpResponse> {
    const first = httpUrl(target);
    if (!first) throw new Error('urlPrefix must be an http:// or https:// URL');
    const maxBytes = 2 * request.length + SPARE_BYTES;
    let [url, method] = [first, 'POST'];
    for (let redirects = 0; redirects < MAX_REDIRECTS; redirects++) {
      const options = urlToHttpOptions(url);
      const where: RequestOptions = {
        ...options,
        ...this.config.tls,
        host: options.hostname,
        method,
        headers: { 'user-agent': 'kube-scheduler' },
        allowPartialTrustChain: true,
        agent: url.protocol === 'https:' ? this.#https : this.#http,
        signal,
      };
      const body = method === 'POST' ? request : Buffer.alloc(0);
      const response = await postRequest(where, body, maxBytes).catch((error: unknown) => {
        if (error instanceof WebhookCallError) throw error;
        throw new Error(signal.aborted ? signal.reason : (plainHttp(error) ?? transportProblem(error, where)));
      });
      const { status, headers } = response;
      if (![301, 302, 303, 307, 308].includes(status) || !headers.location) return response;
      // A relative location keeps the password of urlPrefix, and an absolute one does not.
      const next = httpUrl(headers.location, url);
      if (!next) throw new Error('redirected to a location that is not an http:// or https:// URL');
      // Pods' specs may hold secrets.
      if (url.protocol === 'https:' && next.protocol === 'http:') throw new Error('redirected from HTTPS to HTTP');
      url = next;
      if (status < 307) method = 'GET';
    }
    throw new Error(`stopped after ${MAX_REDIRECTS} redirects`);
  }
}

/** Skiff's scheduler on an API server in memory and a fake clock. After a tie, it follows the peer. */

import {
  type ProfileConfiguration,
  parseSchedulerConfiguration,
} from '../../src/control-plane/scheduler/config/read.ts';
import { explainPlacement, type NodeResult } from '../../src/control-plane/scheduler/explain.ts';
import type { PluginFactory, QueuedPodInfo } from '../../src/control-plane/scheduler/framework/types.ts';
import { createProfile } from '../../src/control-plane/scheduler/profile.ts';
import { compileProfile } from '../../src/control-plane/scheduler/runtime/schedule-pod.ts';
import { type SchedulerOptions, startScheduler } from '../../src/control-plane/scheduler/scheduler.ts';
import { pods } from '../../src/kube/api/core/v1.gen.ts';
import { keyOf } from '../../src/kube/client/store.ts';
import { seededRandom } from '../../src/lib/seeded-random.ts';
import { type TestCluster, testClusterAt } from '../support/controller-cluster.ts';
import { configurationText } from '../support/test-scheduler.ts';
import { Cluster } from './cluster.ts';
import type { Profile } from './generate/profiles.ts';
import { PEER_MINOR } from './known.ts';
import { Mirror } from './mirror.ts';
import type { Answer, Decision, Step, Write } from './steps.ts';
import { nextVolumeWrite } from './volume-controller.ts';

/** Longer than any backoff. Time passes only between steps, so a retry that needs a timer counts as missed. */
const BETWEEN_STEPS_MS = 11_000;

/**
 * Records each choice of the scheduler with the scores behind it, and then moves the pod to the peer's node. The
 * scheduler first decides as always, and decides again if it is told that its node does not respond.
 */
class Follower {
  lead: readonly Decision[] = [];
  choices: Decision[] = [];
  #cycle: { readonly pod: string; readonly results: readonly NodeResult[] } | undefined;
  #target: string | undefined;
  #isRedirected = false;

  readonly liveness = {
    probe: () => Promise.resolve(true),
    isUnresponsive: (node: string): boolean => {
      if (this.#cycle) {
        this.choices.push(choiceOf(this.#cycle.pod, node, this.#cycle.results));
        this.#isRedirected = this.#target !== undefined && this.#target !== node;
        this.#cycle = undefined;
      }
      return this.#isRedirected && node !== this.#target;
    },
  };

  /** Adds a plugin that only looks, and sorts the queue in the order of the peer's decisions. */
  extend(profile: ProfileConfiguration): ProfileConfiguration {
    const observer: PluginFactory = (handle) => {
      const compiled = compileProfile(createProfile(profile, handle));
      return {
        name: 'Observer',
        preFilter: () => 'Skip',
        prepare: (_state, info, nodes) => {
          if (this.#isRedirected) this.#isRedirected = false;
          else this.#begin(keyOf(info.pod), explainPlacement(compiled, info, nodes));
          return undefined;
        },
      };
    };
    const rank = ({ pod }: QueuedPodInfo) => [...this.lead.map((one) => one.pod), keyOf(pod)].indexOf(keyOf(pod));
    const sort: PluginFactory = () => ({ name: 'PrioritySort', less: (a, b) => rank(a) < rank(b) });
    return {
      ...profile,
      plugins: { ...profile.plugins, preFilter: { ...profile.plugins.preFilter, enabled: [{ name: 'Observer' }] } },
      factories: new Map([...profile.factories, ['Observer', observer], ['PrioritySort', sort]]),
    };
  }

  #begin(pod: string, results: readonly NodeResult[]): void {
    const feasible = results.filter((result) => 'scores' in result);
    const { node } = this.lead.find((one) => one.pod === pod && !one.isPreemption) ?? {};
    this.#cycle = feasible.length > 0 ? { pod, results } : undefined;
    this.#target = feasible.find((result) => result.node === node)?.node;
  }
}

function choiceOf(pod: string, node: string, results: readonly NodeResult[]): Decision {
  const scored = results.filter((result) => 'scores' in result).sort((a, b) => (a.node < b.node ? -1 : 1));
  const byPlugin = (scored[0]?.scores ?? []).map(({ plugin }, i) => [
    plugin,
    scored.map(({ scores }) => scores[i]?.score),
  ]);
  return { pod, node, feasible: scored.map((result) => result.node), scores: Object.fromEntries(byPlugin) };
}

export class Skiff extends Cluster {
  readonly profile: Profile;
  readonly #cluster: TestCluster;
  readonly #follower: Follower;

  private constructor(cluster: TestCluster, follower: Follower, profile: Profile) {
    super(new Mirror(cluster.client));
    this.profile = profile;
    this.#cluster = cluster;
    this.#follower = follower;
  }

  static async start(profile: Profile): Promise<Skiff> {
    const follower = new Follower();
    // The device search has a timeout in real time, which a busy machine can reach.
    const pluginConfig = [
      ...(profile.pluginConfig ?? []),
      { name: 'DynamicResources', args: { filterTimeout: '10s' } },
    ];
    const read = parseSchedulerConfiguration(configurationText({ profiles: [{ ...profile, pluginConfig }] }));
    const options: Partial<SchedulerOptions> = {
      configuration: { ...read, profiles: read.profiles.map((one) => follower.extend(one)) },
      liveness: follower.liveness,
      minor: PEER_MINOR,
      random: seededRandom(1),
    };
    const skiff = new Skiff(
      await testClusterAt(PEER_MINOR, (context) => startScheduler({ ...context, ...options })),
      follower,
      profile,
    );
    await skiff.mirror.start();
    return skiff;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.mirror.stop();
    await this.#cluster.stop();
  }

  /** The decisions in the answer are Skiff's own, and its facts are those after following `lead`. */
  async follow(write: Step, lead: Answer): Promise<Answer> {
    this.#follower.lead = [];
    if (this.mirror.pending.length > 0) await this.#cluster.advance(BETWEEN_STEPS_MS);
    this.#follower.lead = lead.decisions;
    return this.step(write);
  }

  protected async settleAfter(first: Write): Promise<readonly Decision[]> {
    const before = new Map(this.mirror.pending.map((pod) => [keyOf(pod), pod.status.nominatedNodeName]));
    this.#follower.choices = [];
    for (let write: Write | undefined = first; write; write = nextVolumeWrite(this.mirror)) {
      await this.mirror.write(write);
      await this.#cluster.quiet();
    }
    const preemptions = this.mirror.list(pods).flatMap((pod): Decision[] => {
      const node = pod.spec.nodeName ? undefined : pod.status.nominatedNodeName;
      const isOurs = !(first.subresource && first.key === keyOf(pod));
      return node && isOurs && node !== before.get(keyOf(pod)) ? [{ pod: keyOf(pod), node, isPreemption: true }] : [];
    });
    return [...this.#follower.choices, ...preemptions];
  }
}

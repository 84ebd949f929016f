/** Compiles webhook configurations. */

import type {
  MatchCondition,
  MutatingWebhook,
  MutatingWebhookConfiguration,
  ValidatingWebhook,
  ValidatingWebhookConfiguration,
} from '../../../kube/api/admissionregistration/v1.gen.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { AdmissionCompiler } from '../../../kube/cel/admission.ts';
import { BOOL } from '../../../kube/cel/values/types.ts';
import { mapSteps, type Steps } from '../../../lib/async/steps.ts';
import { runSteps } from '../../../lib/async/time-slices.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { AdmissionRequest } from '../interfaces/admission.ts';
import type { ServedResource, Stored } from '../interfaces/core.ts';
import type { Expression } from '../policies/activation.ts';
import { isAdmissionConfiguration } from '../policies/exempt.ts';
import type { StaticManifests } from '../static-admission/manifests.ts';

export interface Hook<W extends MutatingWebhook | ValidatingWebhook = MutatingWebhook | ValidatingWebhook> {
  readonly webhook: W;
  /** The name of its configuration. */
  readonly configuration: string;
  /** Distinguishes webhooks with the same name. */
  readonly id: string;
  /** Compiled when the first request matches the webhook's rules. */
  readonly conditions: () => readonly Expression[] | Promise<readonly Expression[]>;
}

type Configuration<W> = W extends MutatingWebhook ? MutatingWebhookConfiguration : ValidatingWebhookConfiguration;

/**
 * The webhooks of all configurations of a kind, by configuration name. They are read from the watch cache on each call,
 * so a webhook applies as soon as its creation is acknowledged. Each configuration is compiled once.
 */
export class HookSource<W extends MutatingWebhook | ValidatingWebhook> {
  readonly #objects: ObjectReader;
  readonly #resource: ServedResource;
  readonly #manifests: StaticManifests | undefined;
  readonly #compiled = new WeakMap<KubeObject, readonly Hook<W>[]>();
  #last: { readonly stored: readonly Stored[]; readonly hooks: readonly Hook<W>[] } | undefined;

  /** `resource` is mutatingwebhookconfigurations or validatingwebhookconfigurations, matching W. */
  constructor(objects: ObjectReader, resource: string, manifests?: StaticManifests) {
    this.#manifests = manifests;
    const found = objects.resources.find('admissionregistration.k8s.io', 'v1', resource);
    if (!found) throw new Error(`the API server does not have ${resource}`);
    this.#objects = objects;
    this.#resource = found;
  }

  /** True if the cache is loaded and has no configuration. */
  get idle(): boolean {
    if (this.#manifests?.objects().length) return false;
    const stored = this.#objects.stored(this.#resource);
    return !(stored instanceof Promise) && stored.length === 0;
  }

  hooks({ target: { resource } }: AdmissionRequest): Promise<readonly Hook<W>[]> {
    if (!this.#manifests) return this.#fromApi();
    const { order } = this.#manifests;
    const fromFiles = this.#manifests.objects().flatMap((object) => this.#hooksOf(object));
    if (isAdmissionConfiguration(resource.group, resource.data.resource)) return Promise.resolve(fromFiles);
    return this.#fromApi().then((fromApi) => {
      const all = order === 'StaticLast' ? [...fromApi, ...fromFiles] : [...fromFiles, ...fromApi];
      return order === 'ByName'
        ? all.sort((a, b) => Number(a.configuration > b.configuration) - Number(a.configuration < b.configuration))
        : all;
    });
  }

  async #fromApi(): Promise<readonly Hook<W>[]> {
    const stored = await this.#objects.stored(this.#resource);
    if (this.#last?.stored !== stored) {
      const hooks = stored.flatMap(({ object }) => this.#hooksOf(object));
      this.#last = { stored, hooks };
    }
    return this.#last.hooks;
  }

  #hooksOf(object: KubeObject): readonly Hook<W>[] {
    // Safe cast: decoded with the resource's schema.
    const configuration = object as Configuration<W>;
    let hooks = this.#compiled.get(configuration);
    if (!hooks) {
      const seen = new Map<string, number>();
      hooks = ((configuration.webhooks ?? []) as readonly W[]).map((webhook) => {
        const { name } = webhook;
        const count = seen.get(name) ?? 0;
        seen.set(name, count + 1);
        return {
          webhook,
          configuration: configuration.metadata.name,
          id: `${configuration.metadata.name}/${name}/${count}`,
          conditions: compiledOnUse(webhook.matchConditions),
        };
      });
      this.#compiled.set(configuration, hooks);
    }
    return hooks;
  }
}

const compiler = new AdmissionCompiler(false);

function* condition({ expression: text }: MatchCondition): Steps<Expression> {
  return { text, compiled: yield* compiler.condition(text, { authorizer: true }, [BOOL]) };
}

function compiledOnUse(conditions: readonly MatchCondition[] = []): Hook['conditions'] {
  let compiled: ReturnType<Hook['conditions']> | undefined;
  return () => {
    compiled ??= runSteps(mapSteps(conditions, condition));
    return compiled;
  };
}

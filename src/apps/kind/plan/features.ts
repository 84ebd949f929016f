// Feature gates and API versions. Those that Skiff would only log a warning about are refused.
import { readFeatureFlags } from '../../../kube/component-base/features.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { minorVersion } from '../../../lib/kubernetes-version.ts';
import type { Draft } from './draft.ts';

/** "A=true" for each entry. */
export const pairsOf = (map: Readonly<Record<string, unknown>>): string[] =>
  Object.entries(map).map(([name, value]) => `${name}=${value}`);

export const splitList = (value: unknown): string[] =>
  String(value)
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean);

/** Entries for many gates or versions at once, of which the cluster gets those that Skiff has. */
const isClass = (pair: string) => /^(AllAlpha|AllBeta|api\/(all|alpha|beta|ga))=/.test(pair);

export function planFeatures(
  draft: Draft,
  key: 'featureGates' | 'runtimeConfig',
  pairs: readonly string[],
  path: string,
) {
  const rootless = pairs.filter((pair) => pair.startsWith('KubeletInUserNamespace='));
  if (rootless.length > 0)
    draft.warn(path, 'KubeletInUserNamespace has no effect, because Skiff needs no setting for it');
  const asked = pairs.filter((pair) => !rootless.includes(pair));
  const version = `Kubernetes ${minorVersion(draft.minor)}`;
  try {
    const { unsupported } = readFeatureFlags({ [key]: asked }, draft.minor);
    const missing = asked.filter((pair) => !isClass(pair) && unsupported.includes(pair));
    if (missing.length > 0) draft.refuse(path, `Skiff's ${version} does not implement ${missing.join(', ')}`);
    else if (unsupported.length > 0)
      draft.warn(
        path,
        `${asked.filter(isClass).join(', ') || unsupported.join(', ')} applies only to the features that Skiff implements`,
      );
    for (const pair of asked)
      draft.flag('server-flag', `${key === 'featureGates' ? 'feature-gates' : 'runtime-config'}=${pair}`);
  } catch (error) {
    draft.refuse(path, `${messageOf(error)} (${version})`);
  }
}

import type { PodTemplateSpec } from '../../../api/core/v1.gen.ts';
import { dns1123LabelProblems } from '../../../api/names.ts';
import type { KubeObject } from '../../../api/resource.ts';
import { podTemplateWarnings } from './pod-warnings.ts';

/** Objects whose pods are called after them: names that are no DNS labels make odd host names. */
export function nameWarnings({ metadata: { name } }: KubeObject, old: KubeObject | undefined): readonly string[] {
  const problems = old ? [] : dns1123LabelProblems(name);
  if (problems.length === 0) return [];
  const what = 'this is used in Pod names and hostnames, which can result in surprising behavior';
  return [`metadata.name: ${what}; a DNS label is recommended: [${problems.join(' ')}]`];
}

/** What the pods of a new workload, or of one whose spec has changed, give to think about. */
export const templateWarnings = (
  object: KubeObject,
  old: KubeObject | undefined,
  template: PodTemplateSpec | undefined,
): readonly string[] => (specChanged(object, old) ? podTemplateWarnings(template) : []);

export const specChanged = (object: KubeObject, old: KubeObject | undefined): boolean =>
  object.metadata.generation !== old?.metadata.generation;

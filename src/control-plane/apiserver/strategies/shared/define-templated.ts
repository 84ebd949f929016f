import type { PodSpec } from '../../../../kube/api/core/v1.gen.ts';
import type { VersionAndGates } from '../../../../kube/api/feature-gates.ts';
import type { KubeObject } from '../../../../kube/api/machinery/resource.ts';
import { type FieldError, Path } from '../../../../kube/schema/errors/field-error.ts';
import type { Strategy } from '../../interfaces/strategy.ts';
import { withErrors } from '../../validation/earlier-versions.ts';
import { laterTemplateErrors } from '../../validation/pods/later-versions.ts';
import { withoutTolerated } from '../../validation/pods/tolerated.ts';
import { define } from './define.ts';

type Errors = readonly FieldError[];

/** Where a kind has the spec of its pod template. */
export interface TemplateSite<T> {
  readonly path: Path;
  readonly specOf: (object: T) => PodSpec | undefined;
}

export const specTemplate: TemplateSite<{ readonly spec: { readonly template?: { readonly spec: PodSpec } } }> = {
  path: Path.of('spec', 'template', 'spec'),
  specOf: ({ spec }) => spec.template?.spec,
};

/** Like `define`, and adds the rules for pod templates that depend on the version. */
export function defineTemplated<T extends KubeObject>(
  { path, specOf }: TemplateSite<T>,
  strategy: Strategy<T>,
): Strategy {
  const adjusted = (found: Errors | Promise<Errors>, object: T, old: PodSpec | undefined, version: VersionAndGates) => {
    const adjust = (errors: Errors) =>
      withErrors(withoutTolerated(errors, old, version), laterTemplateErrors(path, specOf(object), old, version));
    return found instanceof Promise ? found.then(adjust) : adjust(found);
  };
  return define<T>({
    ...strategy,
    validateCreate: (object, context) =>
      adjusted(strategy.validateCreate?.(object, context) ?? [], object, undefined, context),
    validateUpdate: (object, old, context) =>
      adjusted(strategy.validateUpdate?.(object, old, context) ?? [], object, specOf(old), context),
  });
}

import type {
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
} from '../../../kube/api/admissionregistration/v1.gen.ts';
import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { ConvertObjects } from '../custom/versions.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';
import type { Authorizer } from '../interfaces/authorizer.ts';
import type { StaticManifests } from '../static-admission/manifests.ts';
import { Attributes, type MatchContext } from './attributes.ts';
import { type CompiledValidatingPolicy, compileValidating } from './compile.ts';
import { handlesUnlessExempt } from './exempt.ts';
import { invocationsOf } from './invocations.ts';
import { type Hook, PolicySource } from './policy-source.ts';
import { RequestAuthorizer } from './request-authorizer.ts';
import { type Decision, evaluatePolicy } from './validation.ts';

export interface PolicyOptions extends MatchContext {
  readonly objects: ObjectReader;
  /** Objects from files, which also apply to admission configuration. */
  readonly manifests?: StaticManifests | undefined;
  readonly authorizer: Authorizer;
  /** Converts between versions of custom resources. */
  readonly convert: ConvertObjects;
}

type Binding = ValidatingAdmissionPolicyBinding;
type PolicyHook = Hook<ValidatingAdmissionPolicy, Binding, CompiledValidatingPolicy>;

interface Denial extends Pick<Decision, 'message' | 'reason'> {
  readonly policy: string;
  readonly binding: string | undefined;
}

const codes: Readonly<Record<string, number>> = {
  Forbidden: 403,
  Unauthorized: 401,
  RequestEntityTooLarge: 413,
  Invalid: 422,
};

/**
 * The ValidatingAdmissionPolicy plugin.
 * https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/
 */
export function validatingAdmissionPolicy(options: PolicyOptions): AdmissionPlugin {
  const names = { policies: 'validatingadmissionpolicies', bindings: 'validatingadmissionpolicybindings' };
  const source = new PolicySource<ValidatingAdmissionPolicy, Binding, CompiledValidatingPolicy>(
    options.objects,
    options.resources,
    names,
    compileValidating,
    options.manifests,
  );
  return {
    name: 'ValidatingAdmissionPolicy',
    handles: handlesUnlessExempt(options.manifests),
    idle: () => source.idle,
    async validate(request) {
      const hooks = await source.hooks(request);
      if (hooks.length === 0) return;
      const attributes = await Attributes.of(request, options);
      const authorizer = new RequestAuthorizer(options.authorizer, request.context.user);
      let first: Denial | undefined;
      const audited: object[] = [];
      for (const hook of hooks) {
        for await (const denial of denials(hook, attributes, authorizer, options, audited)) first ??= denial;
      }
      const shown = audited.slice(0, options.model.minor >= 37 ? MAX_AUDITED : 1);
      if (shown.length > 0) request.context.audit?.add(VALIDATION_FAILURE, JSON.stringify(shown));
      if (first) throw refused(attributes, first);
    },
  };
}

/** Yields one policy's denials, emits warnings for bindings with the Warn action, and adds those with Audit to `audited`. */
async function* denials(
  hook: PolicyHook,
  attributes: Attributes,
  authorizer: RequestAuthorizer,
  options: PolicyOptions,
  audited: object[],
): AsyncGenerator<Denial> {
  const { metadata, spec } = hook.policy;
  const policy = metadata.name;
  const annotations = new Map<string, Set<string>>();
  for (const invocation of await invocationsOf(hook, attributes, options)) {
    const binding = invocation.binding?.metadata.name;
    if ('problem' in invocation) {
      if (spec.failurePolicy !== 'Ignore') yield { policy, binding, message: invocation.problem, reason: '' };
      continue;
    }
    const { matched, params } = invocation;
    const result = await evaluatePolicy(hook, attributes, matched, params, { authorizer, convert: options.convert });
    for (const decision of result.denied) yield* act(decision, policy, invocation.binding, attributes, audited);
    for (const message of result.annotationErrors) yield { policy, binding, message, reason: '' };
    for (const [key, value] of result.annotations) {
      const values = annotations.get(key);
      if (values) values.add(value);
      else annotations.set(key, new Set([value]));
    }
  }
  const { audit } = attributes.request.context;
  // Bindings with different parameters may produce different values.
  for (const [key, values] of annotations) audit?.add(`${policy}/${key}`, [...values].join(', '));
}

function* act(
  decision: Decision,
  policy: string,
  binding: Binding,
  { request }: Attributes,
  audited: object[],
): Generator<Denial> {
  const { name } = binding.metadata;
  for (const action of binding.spec.validationActions ?? []) {
    if (action === 'Deny') yield { ...decision, policy, binding: name };
    if (action === 'Warn') {
      const what = `Validation failed for ValidatingAdmissionPolicy '${policy}' with binding '${name}'`;
      request.context.warn(`${what}: ${decision.message}`);
    }
    if (action === 'Audit' && audited.length < MAX_AUDITED) audited.push(failureOf(decision, policy, binding));
  }
}

/** Before 1.37, the annotation has only the first failure. */
const MAX_AUDITED = 50;
const VALIDATION_FAILURE = 'validation.policy.admission.k8s.io/validation_failure';

/** https://kubernetes.io/docs/reference/labels-annotations-taints/audit-annotations/#validation-policy-admission-k8s-io-validation-failure */
function failureOf({ message, index }: Decision, policy: string, { metadata, spec }: Binding): object {
  const { validationActions } = spec;
  return { message, policy, binding: metadata.name, expressionIndex: index, validationActions };
}

function refused({ request, name }: Attributes, denial: Denial): ApiError {
  const { group, data } = request.target.resource;
  const by = denial.binding === undefined ? '' : ` with binding '${denial.binding}'`;
  const message = `ValidatingAdmissionPolicy '${denial.policy}'${by} denied request: ${denial.message}`;
  const { metadata } = (request.object as Partial<NonNullable<typeof request.object>> | undefined) ?? {};
  const shown = name || metadata?.name || metadata?.generateName || 'Unknown';
  const { status } = errors.forbidden({ group, resource: data.resource }, shown, message);
  const reason = denial.reason || 'Invalid';
  return new ApiError({
    ...status,
    reason,
    details: { ...status.details, causes: [{ message }] },
    code: codes[reason] ?? 422,
  });
}

import * as v from 'valibot';
import type { Namespace, Pod } from '../../../kube/api/core/v1.gen.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { labelValueProblems, qualifiedNameProblems } from '../../../kube/api/machinery/names.ts';
import { ConfigError } from '../../../kube/component-base/config-file/read.ts';
import { aggregate, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { recordOf, section, validate } from '../../../lib/validate.ts';
import { type AdmissionReaders, admissionForbidden, mutableOf, objectOf } from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';

const annotation = 'scheduler.alpha.kubernetes.io/node-selector';
const clusterDefault = 'clusterDefaultNodeSelector';

/** Selectors ("a=b,c=d") by namespace. "clusterDefaultNodeSelector" is for namespaces without the annotation. */
export type NodeSelectors = Readonly<Record<string, string>>;

/** Decodes `podNodeSelectorPluginConfig: {...}`, which has no kind. */
export function decodeNodeSelectors(value: unknown): NodeSelectors {
  const schema = v.unwrap(section({ podNodeSelectorPluginConfig: recordOf(v.string()) }));
  const selectors = validate(schema, value).podNodeSelectorPluginConfig;
  for (const [name, selector] of Object.entries(selectors))
    selectorLabels(selector, (why) => new ConfigError(`podNodeSelectorPluginConfig.${name}: ${why}`));
  return selectors;
}

/** Parses "a=b,c=d". `problem` builds the error for invalid text. */
function selectorLabels(text: string, problem: (why: string) => Error): ReadonlyMap<string, string> {
  const labels = new Map<string, string>();
  if (text === '') return labels;
  for (const part of text.split(',')) {
    const pair = part.split('=');
    if (pair.length !== 2) throw problem(`invalid selector: [${pair.join(' ')}]`);
    const [key = '', value = ''] = pair.map((one) => one.trim());
    const [keyProblems, valueProblems] = [qualifiedNameProblems(key), labelValueProblems(value)];
    if (keyProblems.length > 0) throw problem(aggregate([fieldErrors.invalid(Path.root, key, keyProblems.join('; '))]));
    if (valueProblems.length > 0)
      throw problem(aggregate([fieldErrors.invalid(Path.root.key(key), value, valueProblems.join('; '))]));
    labels.set(key, value);
  }
  return labels;
}

/**
 * Applies and enforces the node selector of a pod's namespace.
 * https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/#podnodeselector
 */
export function podNodeSelector(
  readers: Pick<AdmissionReaders, 'namespace' | 'fresh'>,
  selectors: NodeSelectors,
): AdmissionPlugin {
  // Kubernetes returns the parse error of an invalid annotation unwrapped.
  const labelsOf = (text: string) => selectorLabels(text, errors.unknown);
  const wantedBy = (namespace: Namespace) => {
    const own = namespace.metadata.annotations?.[annotation];
    return labelsOf(own ?? configured(selectors, clusterDefault));
  };

  const check = (request: AdmissionRequest, wanted: ReadonlyMap<string, string>): void => {
    const own = objectOf<Pod>(request).spec.nodeSelector ?? {};
    for (const [key, value] of wanted) {
      if (Object.hasOwn(own, key) && own[key] !== value)
        throw admissionForbidden(request, 'pod node label selector conflicts with its namespace node label selector');
    }
  };
  const checkAllowed = (request: AdmissionRequest): void => {
    const allowed = labelsOf(configured(selectors, request.target.namespace));
    const own = Object.entries(objectOf<Pod>(request).spec.nodeSelector ?? {});
    if (allowed.size > 0 && !own.every(([key, value]) => allowed.get(key) === value))
      throw admissionForbidden(request, 'pod node label selector labels conflict with its namespace whitelist');
  };
  const withNamespace = (request: AdmissionRequest, then: (namespace: Namespace) => void) => {
    const { namespace: name } = request.target;
    const use = (found: Namespace | undefined) => {
      if (!found) throw errors.internal(`namespace ${name} does not exist`);
      then(found);
    };
    const found = readers.namespace(name);
    return found || !readers.fresh ? use(found) : readers.fresh.namespace(name).then(use);
  };

  return {
    name: 'PodNodeSelector',
    handles: (operation, group, resource, subresource) =>
      operation === 'CREATE' && group === '' && resource === 'pods' && subresource === '',
    admit(request) {
      return withNamespace(request, (namespace) => {
        const wanted = wantedBy(namespace);
        check(request, wanted);
        const { spec } = mutableOf<Pod>(request);
        const merged = { ...Object.fromEntries(wanted), ...spec.nodeSelector };
        if (Object.keys(merged).length > 0) spec.nodeSelector = merged;
        checkAllowed(request);
      });
    },
    validate(request) {
      return withNamespace(request, (namespace) => {
        check(request, wantedBy(namespace));
        checkAllowed(request);
      });
    },
  };
}

const configured = (selectors: NodeSelectors, name: string): string =>
  Object.hasOwn(selectors, name) ? (selectors[name] ?? '') : '';

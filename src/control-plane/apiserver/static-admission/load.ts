/** Decodes and validates the webhook configurations, policies and bindings in a plugin's manifests. */
import {
  mutatingadmissionpolicies,
  mutatingadmissionpolicybindings,
  mutatingwebhookconfigurations,
  validatingadmissionpolicies,
  validatingadmissionpolicybindings,
  validatingwebhookconfigurations,
} from '../../../kube/api/admissionregistration/v1.gen.ts';
import { apiVersionOf, type KubeObject, type ResourceType } from '../../../kube/api/machinery/resource.ts';
import { aggregate, type FieldError, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { splitDocuments } from '../../../kube/schema/yaml/documents.ts';
import { parseYamlText } from '../../../kube/schema/yaml/file.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { createdMetadataProblems } from '../metadata/metadata-rules.ts';
import { decodeAs, kindOf } from '../registry/body.ts';
import type { Resources } from '../resources/resource-table.ts';
import { validateWebhooks } from '../validation/admission/admission.ts';
import {
  validateMutatingBinding,
  validateMutatingPolicy,
  validatePolicyBinding,
  validateValidatingPolicy,
} from '../validation/admission/admission-policies.ts';
import { STATIC_SUFFIX } from '../validation/admission/static-names.ts';
import type { StaticPlugin } from './settings.ts';

export type ManifestFile = readonly [name: string, text: string];

interface Kind {
  readonly type: ResourceType<KubeObject>;
  /** `policies` has the names of the directory's policies. */
  problems(object: KubeObject, minor: Minor, policies: ReadonlySet<string>): readonly FieldError[];
}

function kind<T extends KubeObject>(
  type: ResourceType<T>,
  problems: (object: T, minor: Minor, policies: ReadonlySet<string>) => readonly FieldError[],
): Kind {
  const isOfType = (object: KubeObject): object is T => object.kind === type.kind;
  return { type, problems: (object, ...rest) => (isOfType(object) ? problems(object, ...rest) : []) };
}

/** A manifest must work before anything is stored, so it cannot refer to an object of the API. */
const notStatic = (value: unknown, path: Path): FieldError[] =>
  value ? [fieldErrors.forbidden(path, 'is not supported for static manifests')] : [];

const ofWebhooks = (object: Parameters<typeof validateWebhooks>[0], minor: Minor) => [
  ...validateWebhooks.atOnce(object, minor),
  ...(object.webhooks ?? []).flatMap(({ clientConfig }, i) =>
    notStatic(clientConfig.service, Path.of('webhooks').index(i).child('clientConfig', 'service')),
  ),
];

const ofPolicy = ({ paramKind }: { readonly paramKind?: object }) => notStatic(paramKind, Path.of('spec', 'paramKind'));

const ofBinding = (
  { policyName = '', paramRef }: { readonly policyName?: string; readonly paramRef?: object },
  policies: ReadonlySet<string>,
) => [
  ...notStatic(paramRef, Path.of('spec', 'paramRef')),
  ...(policies.has(policyName)
    ? []
    : [fieldErrors.invalid(Path.of('spec', 'policyName'), policyName, 'must name a policy in the same directory')]),
];

const kindsOf: Readonly<Record<StaticPlugin, () => readonly Kind[]>> = {
  MutatingAdmissionWebhook: () => [kind(mutatingwebhookconfigurations, ofWebhooks)],
  ValidatingAdmissionWebhook: () => [kind(validatingwebhookconfigurations, ofWebhooks)],
  MutatingAdmissionPolicy: () => [
    kind(mutatingadmissionpolicies, (one, minor) => [
      ...validateMutatingPolicy.atOnce(one, minor),
      ...ofPolicy(one.spec),
    ]),
    kind(mutatingadmissionpolicybindings, (one, _, names) => [
      ...validateMutatingBinding(one),
      ...ofBinding(one.spec, names),
    ]),
  ],
  ValidatingAdmissionPolicy: () => [
    kind(validatingadmissionpolicies, (one, minor) => [
      ...validateValidatingPolicy.atOnce(one, minor),
      ...ofPolicy(one.spec),
    ]),
    kind(validatingadmissionpolicybindings, (one, _, names) => [
      ...validatePolicyBinding(one),
      ...ofBinding(one.spec, names),
    ]),
  ],
};

/** The items of a typed list need not repeat their kind. */
function itemsOf(value: unknown): unknown[] {
  if (value === null || value === undefined) return [];
  if (!isJsonObject(value) || typeof value.kind !== 'string' || !value.kind.endsWith('List')) return [value];
  const type = value.kind !== 'List' && { apiVersion: value.apiVersion, kind: value.kind.slice(0, -'List'.length) };
  return [value.items ?? []].flat().flatMap((item) => itemsOf(isJsonObject(item) ? { ...type, ...item } : item));
}

function decoded(value: unknown, kinds: readonly Kind[], resources: Resources, file: string) {
  const found = kinds.find(
    ({ type }) => isJsonObject(value) && value.kind === type.kind && value.apiVersion === apiVersionOf(type),
  );
  const served = found && resources.find(found.type.group, found.type.version, found.type.resource);
  if (!served) {
    const names = kinds.map(({ type }) => type.kind).join(' or ');
    throw new Error(`${file}: every object must be a ${names} of admissionregistration.k8s.io/v1`);
  }
  try {
    const { object, unknown } = decodeAs(kindOf(served), value, served.data.kind);
    if (unknown.length > 0) throw new Error(`unknown field ${unknown.map(quote).join(', ')}`);
    return { file, object, served, problems: found.problems };
  } catch (error) {
    throw new Error(`${file}: ${messageOf(error)}`, { cause: error });
  }
}

/** The objects of all files in name order. Throws for the first invalid one, and names its file. */
export function loadManifests(
  files: readonly ManifestFile[],
  plugin: StaticPlugin,
  resources: Resources,
): KubeObject[] {
  const kinds = kindsOf[plugin]();
  const all = files.flatMap(([file, text]) =>
    splitDocuments(text)
      .flatMap((document) => itemsOf(parseYamlText('\n'.repeat(document.line - 1) + document.text, file)))
      .map((value) => decoded(value, kinds, resources, file)),
  );
  const policies = new Set(all.flatMap(({ object }) => (object.kind.endsWith('Policy') ? object.metadata.name : [])));
  const seen = new Set<string>();
  for (const { file, object, served, problems } of all) {
    const { name = '' } = object.metadata;
    const { minor } = resources.model;
    const found = [...createdMetadataProblems(served, object.metadata, minor), ...problems(object, minor, policies)];
    const path = Path.of('metadata', 'name');
    if (!name.endsWith(STATIC_SUFFIX))
      found.push(fieldErrors.invalid(path, name, `must end with ${quote(STATIC_SUFFIX)}`));
    if (seen.size === seen.add(`${object.kind}/${name}`).size) found.push(fieldErrors.duplicate(path, name));
    if (found.length > 0) throw new Error(`${file}: ${object.kind} ${quote(name)} is invalid: ${aggregate(found)}`);
  }
  return all.map(({ object }) => object).sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
}

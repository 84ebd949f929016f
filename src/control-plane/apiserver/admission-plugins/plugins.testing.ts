import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { loopbackUser, type UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { ObjectSchema, ResourceData } from '../../../kube/schema/model.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { AdmissionChain } from '../admission/chain.ts';
import type { AdmissionReaders } from '../admission/readers.ts';
import type { AdmissionOperation, AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';

/** Empty readers with the given overrides. */
export function readersOf(given: Partial<AdmissionReaders> = {}): AdmissionReaders {
  return {
    namespace: () => undefined,
    serviceAccount: () => undefined,
    secret: () => undefined,
    pod: () => undefined,
    pods: () => [],
    node: () => undefined,
    persistentVolumeClaim: () => undefined,
    persistentVolume: () => undefined,
    csiDriver: () => undefined,
    priorityClass: () => undefined,
    priorityClasses: () => [],
    workload: () => undefined,
    runtimeClass: () => undefined,
    storageClass: () => undefined,
    storageClasses: () => [],
    ingressClasses: () => [],
    deviceClasses: () => [],
    resourceClaims: () => [],
    limitRanges: () => [],
    resourceQuotas: () => [],
    ...given,
  };
}

export interface TestRequest {
  /** "pods", "pods/status", "ingresses.networking.k8s.io". */
  readonly resource: string;
  readonly kind: string;
  readonly operation?: AdmissionOperation;
  readonly namespace?: string;
  readonly name?: string;
  readonly object?: object;
  readonly oldObject?: object;
  readonly user?: UserInfo;
  readonly dryRun?: boolean;
}

const schema: ObjectSchema = { node: 'object', name: 'test', fields: new Map(), atomic: false };

/** Runs both admission phases as the registry does. Returns the resulting object and the warnings. */
export async function runPlugins(plugins: readonly AdmissionPlugin[], test: TestRequest) {
  const [resourceAndSub = '', ...group] = test.resource.split('.');
  const [resource = '', subresource = ''] = resourceAndSub.split('/');
  const data: ResourceData = { resource, singular: '', kind: test.kind, namespaced: true, verbs: [] };
  const copy = (object: object | undefined): Mutable<KubeObject> | undefined =>
    object && { metadata: {}, ...jsonParse(JSON.stringify(object)) };
  const warnings: string[] = [];
  const request: AdmissionRequest & { readonly object: Mutable<KubeObject> | undefined } = {
    operation: test.operation ?? 'CREATE',
    context: { user: test.user ?? loopbackUser, userAgent: 'test', warn: (message) => warnings.push(message) },
    target: {
      resource: { group: group.join('.'), version: 'v1', data, schema, strategy: {}, prefix: '' },
      namespace: test.namespace ?? 'ns',
      name: test.name ?? '',
      subresource,
    },
    object: copy(test.object),
    oldObject: copy(test.oldObject),
    dryRun: test.dryRun ?? false,
  };
  const chain = new AdmissionChain(plugins);
  const handled = plugins.some((plugin) => plugin.handles(request.operation, group.join('.'), resource, subresource));
  await chain.mutate(request);
  await chain.validate(request);
  return { object: request.object, warnings, handled };
}

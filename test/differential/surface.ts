/** Compares what the two servers offer before any request: OpenAPI, discovery and the default RBAC objects. */
import { isDeepStrictEqual } from 'node:util';
import { openApiDifferences } from '../../scripts/openapi-differences.ts';
import type { APIGroupList, APIResourceList } from '../../src/kube/api/meta/v1.gen.ts';
import type { ClusterRole, ClusterRoleBinding } from '../../src/kube/api/rbac/v1.gen.ts';
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import { jsonParse } from '../../src/lib/json-parse.ts';
import type { Connection } from './session.ts';

/** The CRDs of this test, which kube-apiserver publishes late. */
const ownDefinitions = /^(com\.example\.differential\.|(\w+:)?\/apis\/differential\.example\.com\b)/;

const apiGroup = 'rbac.authorization.k8s.io';
const ownLine = (name: string, ...content: unknown[]) =>
  `${name}: ${JSON.stringify([{ 'kubernetes.io/bootstrapping': 'rbac-defaults' }, ...content])} in Skiff, undefined in Kubernetes`;
const ownBinding = (name: string, user: string, role: string) =>
  ownLine(`clusterrolebindings /${name}`, null, [{ kind: 'User', apiGroup, name: user }], {
    apiGroup,
    kind: 'ClusterRole',
    name: role,
  });

/** Kubernetes has list types on fields that are no lists, and Skiff has RBAC objects of its own. */
export const knownLines: readonly string[] = [
  ...[
    'kube-aggregator.pkg.apis.apiregistration.v1.APIServiceSpec caBundle',
    'api.certificates.v1.CertificateSigningRequestSpec request',
    'api.certificates.v1.CertificateSigningRequestStatus certificate',
    'apimachinery.pkg.apis.meta.v1.Status details',
  ].map((field) => `io.k8s.${field}: x-kubernetes-list-type is undefined in Skiff, "atomic" in Kubernetes`),
  ownLine(
    'clusterroles /skiff:node-liveness',
    [{ verbs: ['get'], nonResourceURLs: ['/skiff/node-liveness'] }],
    null,
    null,
  ),
  ownBinding('skiff:node-liveness', 'system:kube-scheduler', 'skiff:node-liveness'),
  ownBinding('skiff:apiserver-kubelet-client', 'kube-apiserver-kubelet-client', 'system:kubelet-api-admin'),
];

/** In 1.37, the types below a Job's `scheduling`, whose gate is off, have the names of 1.38. */
const jobScheduling =
  /^io\.k8s\.api\.(scheduling\.v1(alpha3)?\.(Workload\w+|TopologyConstraint): only in|batch\.v1\.JobSchedulingConfiguration \w+: (\$ref|items) is .*v1alpha3)/;

/** Values of two alpha features of 1.38. Listing them would change published TypeScript types. */
const alphaValues =
  /^io\.k8s\.api\.(authorization\.v1\.(AuthorizationOptions|ConditionsAwareDecision) \w+: .* in Skiff, .*"ConditionsMap"|core\.v1\.SeccompProfile type: enum is \["Localhost","RuntimeDefault","Unconfined"\] in Skiff, .*"OCI")/;

export const isKnownLine = (line: string): boolean =>
  ownDefinitions.test(line) || jobScheduling.test(line) || alphaValues.test(line) || knownLines.includes(line);

/** What a kube-apiserver that is built from OpenShift's tree adds to the default roles. */
const openShiftRoles = /^system:(openshift:|controller:service-ca-cert-publisher$)/;
const OPENSHIFT_RESOURCE = 'endpointslices/restricted';

async function get<T>(connection: Connection, path: string): Promise<T> {
  const { code, text } = await connection.send({ method: 'GET', path }, '');
  if (code !== 200) throw new Error(`${path} answers ${code}`);
  return jsonParse(text);
}

async function entriesOf(connection: Connection): Promise<ReadonlyMap<string, unknown>> {
  const entries = new Map<string, unknown>();
  const { groups } = await get<APIGroupList>(connection, '/apis');
  for (const group of groups) entries.set(`/apis/${group.name}`, group);
  const versions = groups.flatMap(({ versions }) => versions.map(({ groupVersion }) => `/apis/${groupVersion}`));
  for (const path of ['/api/v1', ...versions]) {
    const { resources } = await get<APIResourceList>(connection, path);
    for (const one of resources) entries.set(`${path} ${one.name}`, { ...one, verbs: one.verbs.toSorted() });
  }
  for (const resource of ['clusterroles', 'clusterrolebindings', 'roles', 'rolebindings']) {
    const path = `/apis/rbac.authorization.k8s.io/v1/${resource}`;
    const { items } = await get<{ items: (ClusterRole & Pick<ClusterRoleBinding, 'subjects' | 'roleRef'>)[] }>(
      connection,
      path,
    );
    for (const { metadata, aggregationRule, rules, subjects, roleRef } of items) {
      if (openShiftRoles.test(metadata.name)) continue;
      const upstreamRules = rules?.filter(({ resources }) => resources?.join() !== OPENSHIFT_RESOURCE);
      // A controller fills in the rules of an aggregated role.
      const content = [metadata.labels, aggregationRule ?? upstreamRules, subjects, roleRef];
      entries.set(`${resource} ${metadata.namespace ?? ''}/${metadata.name}`, content);
    }
  }
  return entries;
}

/** One line per difference, and how many resources, groups and RBAC objects were compared. */
export async function surfaceDifferences(peer: Connection, skiff: Connection) {
  const lines = openApiDifferences(
    await get<JsonObject>(skiff, '/openapi/v2'),
    await get<JsonObject>(peer, '/openapi/v2'),
  );
  const [theirs, ours] = [await entriesOf(peer), await entriesOf(skiff)];
  const names = new Set([...theirs.keys(), ...ours.keys()]);
  for (const name of names) {
    const [a, b] = [ours.get(name), theirs.get(name)];
    if (!isDeepStrictEqual(a, b))
      lines.push(`${name}: ${JSON.stringify(a)} in Skiff, ${JSON.stringify(b)} in Kubernetes`);
  }
  return { compared: names.size, lines: lines.filter((line) => !isKnownLine(line)) };
}

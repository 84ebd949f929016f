import { stringify } from 'yaml';
import { shellQuote } from '../data-dir/invocation.ts';

/** The attributes of a request that an authorizer denied. */
export interface AccessRequest {
  readonly user: string;
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  /** Set for non-resource URLs. */
  readonly path: string;
}

/** The minimal RBAC objects that allow a request, as kubectl commands and as YAML. */
export interface Grant {
  readonly commands: readonly string[];
  readonly yaml: string;
}

/** These verbs are authorized without a name, so a rule with resourceNames would not match. */
const nameless: ReadonlySet<string> = new Set(['create', 'list', 'watch', 'deletecollection']);

const accountPrefix = 'system:serviceaccount:';

/** One role with one rule, bound to the requesting user. https://kubernetes.io/docs/reference/access-authn-authz/rbac/ */
export function minimalGrant(request: AccessRequest): Grant {
  const { verb, group, resource, subresource, namespace, name, path, user } = request;
  const combined = subresource === '' ? resource : `${resource}/${subresource}`;
  const named = name !== '' && !nameless.has(verb);
  const cluster = resource === '' || namespace === '';
  const rule =
    resource === ''
      ? { nonResourceURLs: [path], verbs: [verb] }
      : { apiGroups: [group], resources: [combined], ...(named && { resourceNames: [name] }), verbs: [verb] };
  const kind = cluster ? 'ClusterRole' : 'Role';
  const roleName = objectName(`${user.split(':').at(-1)}-${verb}-${resource || path}-${subresource}`);
  const subject = subjectOf(user);
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  const metadata = cluster ? { name: roleName } : { name: roleName, namespace };
  const objects = [
    { apiVersion, kind, metadata, rules: [rule] },
    {
      apiVersion,
      kind: `${kind}Binding`,
      metadata,
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind, name: roleName },
      subjects: [subject],
    },
  ];
  const where = cluster ? '' : ` --namespace=${shellQuote(namespace)}`;
  const what =
    resource === ''
      ? `--non-resource-url=${shellQuote(path)}`
      : `--resource=${shellQuote(kubectlResource(group, resource, subresource))}${named ? ` --resource-name=${shellQuote(name)}` : ''}`;
  const to =
    subject.kind === 'ServiceAccount'
      ? `--serviceaccount=${shellQuote(`${subject.namespace}:${subject.name}`)}`
      : `--user=${shellQuote(user)}`;
  const term = kind.toLowerCase();
  return {
    commands: [
      `kubectl create ${term} ${roleName}${where} --verb=${shellQuote(verb)} ${what}`,
      `kubectl create ${term}binding ${roleName}${where} --${term}=${roleName} ${to}`,
    ],
    yaml: objects.map((object) => stringify(object)).join('---\n'),
  };
}

/** In the form of kubectl's --resource: "deployments.apps/scale". */
function kubectlResource(group: string, resource: string, subresource: string): string {
  const full = group === '' ? resource : `${resource}.${group}`;
  return subresource === '' ? full : `${full}/${subresource}`;
}

function subjectOf(user: string) {
  if (user.startsWith(accountPrefix)) {
    const [namespace = '', name = ''] = user.slice(accountPrefix.length).split(':');
    return { kind: 'ServiceAccount', namespace, name } as const;
  }
  return { apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: user } as const;
}

/** Turns untrusted text into a valid object name. */
function objectName(words: string): string {
  const name = words
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-+|-+$/g, '')
    .slice(0, 63)
    .replace(/-+$/, '');
  return name === '' ? 'allowed' : name;
}

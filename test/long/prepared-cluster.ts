// An operator with its webhook, and a seeded PostgreSQL, from a registry on the loopback address.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TarEntry } from '../../src/lib/fs/tar.ts';
import { packImage } from '../../src/node/container-runtime/oci/image.ts';
import { hostMachine } from '../../src/node/container-runtime/pause/image.ts';
import type { PrivateHost } from '../support/hosts/private-host.ts';
import { postgresImage } from '../support/hosts/workloads/postgres-image.ts';

export const REGISTRY = '127.0.0.1:5000';

async function operatorImage(dir: string): Promise<string> {
  const libraries = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).match(/\/\S+(?= \(0x)/g) ?? [];
  const file = (path: string, from: string): TarEntry => ({
    path,
    type: 'file',
    mode: 0o755,
    data: readFileSync(from),
  });
  const files = [
    file('node', process.execPath),
    file('operator.mjs', join(import.meta.dirname, 'prepared-operator.mjs')),
    ...libraries.map((path) => file(path.slice(1), path)),
  ];
  const env = ['NODE_EXTRA_CA_CERTS=/var/run/secrets/kubernetes.io/serviceaccount/ca.crt'];
  const entrypoint = ['/node', '/operator.mjs'];
  const image = await packImage({ name: 'localhost/operator:1', architecture: hostMachine(), entrypoint, env, files });
  writeFileSync(join(dir, 'operator.tar'), image);
  return join(dir, 'operator.tar');
}

/** `kill $(cat registry.pid)` stops it. */
export async function startRegistry(host: PrivateHost): Promise<void> {
  const [operator, postgres] = [await operatorImage(host.dir), await postgresImage(host.dir)];
  await host.sh(`echo "{version: 0.1, storage: {filesystem: {rootdirectory: $PWD/registry}}, http: {addr: '${REGISTRY}'}}" >registry.yaml
    setsid docker-registry serve registry.yaml >registry.log 2>&1 & echo $! >registry.pid
    until curl -sf ${REGISTRY}/v2/; do sleep 0.1; done
    push() { skopeo --insecure-policy copy -q --dest-tls-verify=false oci-archive:$1 docker://${REGISTRY}/$2; }
    push ${operator} operator:latest & push ${postgres} postgres:15; wait $!
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=webhook \\
      -addext subjectAltName=DNS:webhook.operator.svc -keyout tls.key -out tls.crt 2>/dev/null`);
}

const MANIFESTS = `
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: greetings.example.com}, spec: {
  group: example.com, scope: Cluster, names: {kind: Greeting, plural: greetings},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
---
{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: leader, namespace: operator}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: operator, namespace: operator}, spec: {
  selector: {matchLabels: {app: operator}}, template: {metadata: {labels: {app: operator}}, spec: {
    terminationGracePeriodSeconds: 0, volumes: [{name: tls, secret: {secretName: tls}}],
    containers: [{name: operator, image: "${REGISTRY}/operator:latest", volumeMounts: [{name: tls, mountPath: /tls}],
      readinessProbe: {tcpSocket: {port: 8443}, periodSeconds: 1}}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: webhook, namespace: operator}, spec: {selector: {app: operator}, ports: [{port: 443, targetPort: 8443}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: greetings}, webhooks: [{
  name: greetings.example.com, sideEffects: None, admissionReviewVersions: [v1],
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [greetings]}],
  clientConfig: {service: {name: webhook, namespace: operator}, caBundle: $(base64 -w0 tls.crt)}}]}
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 5432}]}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {
  selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {
    terminationGracePeriodSeconds: 1,
    containers: [{name: db, image: "${REGISTRY}/postgres:15", volumeMounts: [{name: data, mountPath: /data}],
      command: [sh, -ec, "test -d /data/pgdata || initdb --data-checksums; exec postgres -c jit=off"],
      readinessProbe: {exec: {command: [pg_isready]}, periodSeconds: 1}}]}},
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}`;

/** For kubectl's current context. `scale` is pgbench's: each unit is 100,000 rows. */
export const prepare = (scale: number): string => `kubectl create namespace operator
kubectl create secret tls tls -n operator --cert tls.crt --key tls.key
kubectl create clusterrolebinding operator --clusterrole cluster-admin --serviceaccount operator:default
kubectl apply -f - <<END${MANIFESTS}
END
kubectl rollout status statefulset/db --timeout=200s
kubectl exec db-0 -- pgbench -i -q -s ${scale}
kubectl rollout status -n operator deployment/operator --timeout=200s`;

/** Passes the webhook, waits for the operator, and prints what it said and the number of accounts. */
export const use = (name: string, kubectl = 'kubectl'): string =>
  `echo '{apiVersion: example.com/v1, kind: Greeting, metadata: {name: ${name}}}' | ${kubectl} apply -f - >/dev/null
${kubectl} wait greeting/${name} --for=jsonpath='{.status.said}' --timeout=100s -o jsonpath='{.status.said} '
${kubectl} exec db-0 -- psql -tAc 'select count(*) from pgbench_accounts'`;

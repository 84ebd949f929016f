// The application of the sweep, and the client that judges it with kubectl and curl alone.

import type { Host } from '../support/hosts/host.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

/** Each instance appends its own ID to the volume, so two at once would interleave. */
const WRITER =
  'id=$(cat /proc/sys/kernel/random/uuid); httpd -p 8080 -h /data; while echo $id >>/data/ids; do echo $id; sleep 2; done';

export const applicationOn = (node: string): string => `
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ${node}}, data: {greeting: hello}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: ${node}},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: ${node}}, spec: {selector: {app: ${node}}, ports: [{port: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ${node}}, spec: {rules: [{host: ${node}.test,
  http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: ${node}, port: {number: 8080}}}}]}}]}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: ${node}}, spec: {selector: {matchLabels: {app: ${node}}},
  template: {metadata: {labels: {app: ${node}}}, spec: {terminationGracePeriodSeconds: 1, nodeSelector: {kubernetes.io/hostname: ${node}},
    volumes: [{name: data, persistentVolumeClaim: {claimName: ${node}}}, {name: config, configMap: {name: ${node}}}],
    containers: [{name: main, image: "${busyboxImageName}", imagePullPolicy: Never, command: [sh, -c, '${WRITER}'],
      resources: {requests: {cpu: 100m}},
      volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config}]}]}}}}`;

interface Place {
  readonly name: string;
  readonly address: string;
}

/** No waiting or repair makes up for it. */
export class DataLoss extends Error {}

export class Judge {
  readonly #client: Host;
  readonly #written = new Map<string, string>();
  #pods = 0;

  constructor(client: Host) {
    this.#client = client;
  }

  /** Throws unless the instance on `node` works, that node's ingress and pods reach the `other`, and a new pod runs on it. */
  async requireWorking(node: Place, other: Place): Promise<void> {
    await this.#read(other, node);
    const writer = await this.#read(node, other);
    const inside = `set -ex; timeout 8 wget -qO/dev/null ${other.name}:8080/ids; grep -q hello /config/greeting
      grep -q localhost /etc/hosts; grep -q ^ey /var/run/secrets/kubernetes.io/serviceaccount/token`;
    await this.#step('exec', `timeout 20 kubectl exec ${node.name}-0 -- sh -c '${inside}'`);
    await this.#step('logs', `timeout 20 kubectl logs ${node.name}-0 --since=10s | grep ${writer}`);
    const pod = `new-${++this.#pods}`;
    const spec = JSON.stringify({ spec: { nodeSelector: { 'kubernetes.io/hostname': node.name } } });
    await this.#step(
      'a new pod',
      `trap 'timeout 10 kubectl delete pod ${pod} --now --wait=false' EXIT
      timeout 20 kubectl run ${pod} --image=${busyboxImageName} --image-pull-policy=Never --restart=Never --overrides='${spec}' -- wget -qO/dev/null ${node.name}:8080/ids
      timeout 20 kubectl wait --for=jsonpath={.status.phase}=Succeeded pod/${pod}`,
    );
  }

  /** Reads the volume of one node through the ingress of another, and returns the ID of its writer. */
  async #read({ name }: Place, { address }: Place): Promise<string | undefined> {
    const ids = await this.#step(`${name} through the ingress`, `curl -fsSm5 -H 'Host: ${name}.test' ${address}/ids`);
    if (!ids.startsWith(this.#written.get(name) ?? '')) throw new DataLoss(`the volume of ${name} has lost lines`);
    this.#written.set(name, ids);
    const writers = ids.split('\n').filter((id, i, all) => id !== all[i - 1]);
    if (new Set(writers).size < writers.length) throw new DataLoss(`the volume of ${name} had two writers`);
    return writers.at(-1);
  }

  async #step(what: string, script: string): Promise<string> {
    const { code, stdout, stderr } = await this.#client.attempt(script);
    if (code !== 0) throw new Error(`${what}: ${stderr.trim().replaceAll('\n', ' ').slice(-250)}`);
    return stdout.trim();
  }
}

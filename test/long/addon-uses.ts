// One use of each add-on, in commands that every release since the second 0.1.0 understands.
import { expect } from 'vitest';
import { chartArchive } from '../support/charts.ts';
import { eventually } from '../support/eventually.ts';
import { gateway, httpListener, route, smallCrds, toService } from '../support/gateway-api.ts';
import type { PrivateHost } from '../support/hosts/private-host.ts';
import { list } from '../support/hosts/workloads/network-pods.ts';

export interface AddonUse {
  start(host: PrivateHost): Promise<unknown>;
  /** Checks what `start` has left, and that the add-on follows a change. */
  continue(host: PrivateHost): Promise<unknown>;
}

const patiently = { withinMs: 180_000 };

/** Repeated, because an add-on installs its CRDs after it is enabled. */
const apply = (host: PrivateHost, ...objects: object[]): Promise<string> =>
  eventually(() => host.sh('kubectl apply -f -', JSON.stringify(list(...objects))), patiently);

export const prints = (host: PrivateHost, script: string, text: string): Promise<void> =>
  eventually(async () => expect(await host.sh(script)).toContain(text), patiently);

const object = (apiVersion: string, kind: string, name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  spec,
});

const federation: AddonUse = {
  async start(host) {
    await host.sh('skiff up --name east; kubectl config use-context skiff');
    await host.sh('skiff federation join skiff-east --member-name east');
    const resourceSelectors = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'shared' }];
    await apply(
      host,
      object('policy.karmada.io/v1alpha1', 'PropagationPolicy', 'shared', { resourceSelectors, placement: {} }),
    );
    await host.sh('kubectl create configmap shared --from-literal a=first');
    await prints(host, 'kubectl --context skiff-east get configmap shared -o jsonpath={.data.a}', 'first');
    await host.sh('kubectl --context skiff-east get configmap shared -o jsonpath={.metadata.uid} >copy.uid');
  },
  async continue(host) {
    await host.sh(`kubectl patch configmap shared -p '{"data":{"a":"second"}}'`);
    const copy = "kubectl --context skiff-east get configmap shared -o jsonpath='{.metadata.uid} {.data.a}'";
    await prints(host, copy, `${await host.sh('cat copy.uid')} second`);
  },
};

const throughGateway = (name: string) => `curl -fsS -m 3 -H 'Host: ${name}' http://192.168.77.2:8081/`;
const routeFor = (name: string) => route('HTTPRoute', 'web', [toService('web')], { hostnames: [name] });

const gatewayApi: AddonUse = {
  async start(host) {
    await apply(host, ...smallCrds);
    await apply(host, gateway('main', [{ ...httpListener, port: 8081 }]), routeFor('first.test'));
    await prints(host, throughGateway('first.test'), 'hi host');
  },
  async continue(host) {
    expect(await host.sh(throughGateway('first.test'))).toContain('hi host');
    await apply(host, routeFor('second.test'));
    await prints(host, throughGateway('second.test'), 'hi host');
  },
};

const helm: AddonUse = {
  async start(host) {
    await host.sh('skiff addon enable helm');
    const template =
      'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: chart}\ndata: {a: "{{ .Values.a }} {{ .Release.Revision }}"}\n';
    const chartContent = (await chartArchive('note', '1.0.0', { 'templates/map.yaml': template })).toString('base64');
    await apply(host, object('helm.cattle.io/v1', 'HelmChart', 'note', { chartContent, valuesContent: 'a: first' }));
    await prints(host, 'kubectl get configmap chart -o jsonpath={.data.a}', 'first 1');
  },
  async continue(host) {
    await host.sh(`kubectl patch helmchart note --type merge -p '{"spec":{"valuesContent":"a: second"}}'`);
    // The second revision, so the upgrade of Skiff has not upgraded the release.
    await prints(host, 'kubectl get configmap chart -o jsonpath={.data.a}', 'second 2');
  },
};

const grid: AddonUse = {
  async start(host) {
    await host.sh("skiff addon enable grid; mkdir inputs; echo a >inputs/a; printf '#!/bin/sh\\ncat\\n' >program");
    await eventually(() => host.sh('skiff grid invite ada'), patiently);
    await host.sh('chmod +x program; skiff grid submit first --program program --inputs inputs');
  },
  async continue(host) {
    await prints(host, 'skiff grid status', 'ada');
    await host.sh('skiff grid cancel first');
    // This reads the program and the input that the release has stored.
    await eventually(() => host.sh('skiff grid retry first'), patiently);
    await prints(host, 'skiff grid status first-retry -o json', '"phase": "Running"');
  },
};

const SUSPENDED = "kubectl -n batch get jobs -o jsonpath='{range .items[*]}{.metadata.name}={.spec.suspend} {end}'";

const queues: AddonUse = {
  async start(host) {
    await host.sh('skiff addon enable queues; kubectl create namespace batch');
    const queue = (kind: string, spec: object) => object('kueue.x-k8s.io/v1beta2', kind, 'default', spec);
    const flavors = [{ name: 'default', resources: [{ name: 'pods', nominalQuota: 1 }] }];
    await apply(
      host,
      queue('ResourceFlavor', {}),
      queue('ClusterQueue', { namespaceSelector: {}, resourceGroups: [{ coveredResources: ['pods'], flavors }] }),
      { ...queue('LocalQueue', { clusterQueue: 'default' }), metadata: { name: 'main', namespace: 'batch' } },
    );
    for (const name of ['first', 'second']) {
      await host.sh(`kubectl -n batch create job ${name} --image=absent --dry-run=client -o yaml |
        kubectl label --local -f - kueue.x-k8s.io/queue-name=main -o yaml | kubectl create -f -`);
      await prints(host, SUSPENDED, 'first=false');
    }
  },
  async continue(host) {
    expect(await host.sh(SUSPENDED)).toBe('first=false second=true');
    await host.sh('kubectl -n batch delete job first');
    await prints(host, SUSPENDED, 'second=false');
    await host.sh('kubectl -n batch delete job second');
  },
};

const HISTORY =
  "kubectl get --raw '/apis/history.skiff.dev/v1/namespaces/default/workloadhistories/daemonset.web?range=1h'";
const firstSample = `${HISTORY} | grep -o '"points":.{"time":"[^"]*"'`;

const history: AddonUse = {
  start: (host) => eventually(() => host.sh(`${firstSample} >first-sample`), patiently),
  continue: async (host) => prints(host, HISTORY, await host.sh('cat first-sample')),
};

const top = (host: PrivateHost) => prints(host, 'kubectl top pods', 'web-');

/** By name. They need `startWeb`, whose traffic is the use of `dns` and `ingress`. */
export const addonUses: Readonly<Record<string, AddonUse>> = {
  federation,
  gateway: gatewayApi,
  grid,
  helm,
  queues,
  'metrics-server': { start: top, continue: top },
  'metrics-history': history,
};

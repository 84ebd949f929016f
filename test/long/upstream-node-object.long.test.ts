import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Event } from '../../src/kube/api/core/v1.gen.ts';
import type { KubeObject } from '../../src/kube/api/machinery/resource.ts';
import { findProgram } from '../../src/lib/process/find-program.ts';
import { childKeys, valueAt } from '../differential/json-paths.ts';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { unmet, whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { UpstreamNode, whyNoUpstreamNode } from '../support/hosts/upstream-node.ts';

/** Skiff's node and Kubernetes'. */
const NODES = ['host', 'upstream'];
const settings = {
  nodeStatusUpdateFrequency: '1s',
  maxPods: 50,
  systemReserved: { cpu: '150m', memory: '300Mi', 'ephemeral-storage': '1G' },
  evictionHard: { 'memory.available': '100Mi', 'nodefs.available': '1Gi' },
  registerWithTaints: [{ key: 'dedicated', value: 'test', effect: 'PreferNoSchedule' }],
  providerID: 'test://machine',
};
const LABELS = '--node-labels disk=ssd';

type View = Record<string, unknown>;

/** What differs between any two nodes. A value becomes "OWN" only if it has this form. */
const individual: readonly (readonly [path: RegExp, value: RegExp])[] = [
  [/^\.metadata\.resourceVersion$/, /^\d+$/],
  [/(Time|Timestamp|timeAdded)$/, /^20\d\d-\d\d-\d\dT[\d:.]+Z$/],
  [/\/agent-version$/, /^\d+\.\d+\.\d+\+\S+$/],
  [/\/sized-capacity$/, /^[1-9]\d+$/],
  [/\.uid$/, /^[\da-f-]{36}$/],
  [/^\.spec\.podCIDR/, /^10\.244\.\d+\.0\/24$/],
];

/** The built-in CSI driver, the server's role, fields of 1.36, and what Skiff detects where containerd 1 reports nothing. */
const skiffOnly = flatten({
  metadata: {
    labels: { 'node-role.kubernetes.io/control-plane': '' },
    annotations: {
      'csi.volume.kubernetes.io/nodeid': '{"sized.skiff.dev":"host"}',
      'skiff.dev/agent-version': 'OWN',
      'skiff.dev/machine-status': '{"role":"server"}',
      'skiff.dev/node-labels': 'disk',
      'skiff.dev/sized-capacity': 'OWN',
    },
  },
  status: {
    declaredFeatures: [
      'ExtendWebSocketsToKubelet',
      'InPlacePodLevelResourcesVerticalScaling',
      'InPlacePodVerticalScalingInitContainers',
      'RestartAllContainersOnContainerExits',
    ],
    features: { supplementalGroupsPolicy: false },
    runtimeHandlers: ['', ...(findProgram('crun') ? ['crun'] : []), 'runc'].map((name) => ({
      name,
      features: { recursiveReadOnlyMounts: name !== 'crun', userNamespaces: false },
    })),
  },
});

/** The fields that always differ on Debian 12, as [Skiff's, Kubernetes']. */
const known = {
  ...Object.fromEntries(Object.entries(skiffOnly).map(([path, value]) => [path, [value, undefined]])),
  '.status.nodeInfo.kubeletVersion': ['v1.36.0', expect.stringMatching(/^v1\.34\./)],
};

function flatten(value: unknown, path = '', found: View = {}): View {
  if (typeof value !== 'object' || value === null) return Object.assign(found, { [path]: value });
  for (const key of childKeys(value)) flatten(valueAt(value, [key]), `${path}.${key}`, found);
  return found;
}

const reason = unmet(whyNoUpstreamNode(), whyNoContainers(), whyNoKubectl());

describe.skipIf(reason)("The Node, beside Kubernetes' own", () => {
  let host: PrivateHost;
  let upstream: UpstreamNode;
  const get = async (what: string) => JSON.parse(await host.sh(`kubectl get ${what} -o json`));
  const onBoth = (command: string) => host.sh(`for NODE in ${NODES.join(' ')}; do ${command}; done`);
  const patchStatus = (status: object) =>
    onBoth(`kubectl patch node $NODE --subresource status -p '${JSON.stringify({ status })}'`);

  /** The fields of each node by path, with its own name and address replaced. */
  async function views(what = 'nodes'): Promise<View[]> {
    const { items } = await get(`${what} ${NODES.join(' ')}`);
    return items.map((item: KubeObject) => {
      const own = new RegExp(`^(${item.metadata.name}|192\\.168\\.77\\.\\d)$`);
      const isOwn = (path: string, value: string) =>
        own.test(value) || individual.some(([field, form]) => field.test(path) && form.test(value));
      const fields = Object.entries(flatten(item));
      return Object.fromEntries(fields.map(([path, value]) => [path, isOwn(path, String(value)) ? 'OWN' : value]));
    });
  }

  /** Waits until both kubelets have written the status again, and returns the fields that differ as [Skiff's, Kubernetes']. */
  async function differences() {
    await patchStatus({ allocatable: { pods: '0' } });
    const [own = {}, theirs = {}] = await eventually(async () => {
      const both = await views();
      expect(both.map((view) => view['.status.allocatable.pods'])).toEqual(['50', '50']);
      return both;
    });
    const paths = Object.keys({ ...own, ...theirs }).filter((path) => own[path] !== theirs[path]);
    return Object.fromEntries(paths.map((path) => [path, [own[path], theirs[path]]]));
  }

  const expectDifferences = (expected: object) =>
    expect.poll(differences, { timeout: 60_000 }).toEqual({ ...known, ...expected });

  async function restartBoth() {
    await upstream.stopKubelet();
    await upstream.startKubelet(settings, LABELS);
    await host.sh('kill -KILL $(cut -d" " -f1 /run/skiff/agent.pid.command | head -1)');
  }

  beforeAll(async () => {
    host = await PrivateHost.create();
    upstream = await UpstreamNode.prepare(host);
    const config = { apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration', ...settings };
    await host.sh('cat >skiff-kubelet.json', JSON.stringify(config));
    await host.sh(`skiff up --kubelet-config skiff-kubelet.json ${LABELS}; skiff image load busybox.tar`);
    await upstream.join(settings, LABELS);
  });
  afterAll(() => host?.remove());

  test('is registered alike, with its Lease', async () => {
    await expectDifferences({});
    const [own, theirs] = await eventually(() => views('-n kube-node-lease leases'));
    expect(own).toEqual(theirs);
  });

  test('keeps the labels, annotations and taints of others', async () => {
    await onBoth(`kubectl label node $NODE team=a kubernetes.io/os=other kubernetes.io/arch- --overwrite
    kubectl annotate node $NODE example.test/note=kept; kubectl taint node $NODE dedicated- team=a:PreferNoSchedule
    kubectl cordon $NODE`);
    await expectDifferences({});
    await onBoth('kubectl uncordon $NODE');
    await expectDifferences({});
  });

  test('gets the same events for its start, a cordon and a reboot', async () => {
    await patchStatus({ nodeInfo: { bootID: 'earlier' }, conditions: [{ type: 'Ready', status: 'Unknown' }] });
    await eventually(
      async () => {
        const events: Event[] = (await get('events --field-selector involvedObject.kind=Node,source=kubelet')).items;
        const [own, theirs] = NODES.map((node) => {
          const ofNode = events.filter(({ involvedObject }) => involvedObject.name === node);
          return new Set(
            ofNode.map(({ type, reason, message }) => `${type} ${reason} ${message?.replace(node, 'OWN')}`),
          );
        });
        // Kubernetes' kubelet may send this before it has a certificate.
        theirs?.add('Normal Starting Starting kubelet.');
        // Skiff has no need to warn of cgroup v1.
        theirs?.delete('Warning CgroupV1 cgroup v1 support is in maintenance mode, please migrate to cgroup v2');
        expect(own).toEqual(theirs);
        expect(own).toContainEqual(expect.stringMatching(/^Warning Rebooted/));
      },
      { withinMs: 20_000 },
    );
  });

  test.each([
    ['an extended resource', { capacity: { 'example.test/licence': '3', 'example.test/disk': '1.5Gi' } }],
    ['a smaller amount', { capacity: { 'example.test/licence': '1' } }],
    ['allocatable that differs from capacity', { allocatable: { 'example.test/licence': '7' } }],
    ['allocatable without capacity', { allocatable: { 'example.test/none': '1', 'kubernetes.io/none': '1' } }],
    ['a resource that is not extended', { capacity: { 'kubernetes.io/batch-cpu': '1k', 'attachable-volumes-x': '9' } }],
    ['withdrawn resources', { capacity: { 'example.test/disk': null, 'attachable-volumes-x': null } }],
    ['other capacity', { capacity: { cpu: '99', memory: null, pods: '1', 'ephemeral-storage': '1Ki' } }],
    ['a condition', { conditions: [{ type: 'KernelDeadlock', status: 'False', reason: 'Fine' }] }],
    [
      "the kubelet's conditions",
      {
        conditions: [
          { type: 'DiskPressure', status: 'True' },
          { type: 'Ready', status: 'Unknown' },
        ],
      },
    ],
    ['conditions in another order', { conditions: [{ type: 'Ready' }, { type: 'MemoryPressure' }] }],
    [
      'addresses',
      {
        addresses: [
          { type: 'ExternalIP', address: '203.0.113.9' },
          { type: 'Hostname', address: 'x' },
        ],
      },
    ],
    [
      'system information',
      { nodeInfo: { bootID: 'earlier', osImage: 'x' }, daemonEndpoints: { kubeletEndpoint: { Port: 1 } } },
    ],
    ['volumesAttached', { volumesAttached: [{ name: 'kubernetes.io/csi/example.test^a', devicePath: '' }] }],
    ['volumesInUse', { volumesInUse: ['kubernetes.io/csi/example.test^b'] }],
  ])('is alike after a write of %s', async (_, status) => {
    await patchStatus(status);
    await expectDifferences({});
  });

  test("gets the kubelet's labels, annotation and huge pages back at once, and Kubernetes' at a restart", async () => {
    await onBoth(`kubectl label node $NODE disk=hdd kubernetes.io/hostname=other --overwrite
    kubectl annotate node $NODE volumes.kubernetes.io/controller-managed-attach-detach-`);
    await patchStatus({ capacity: { 'hugepages-3Mi': '0' } });
    const flagLabel = { '.metadata.labels.disk': ['ssd', 'hdd'] };
    await expectDifferences({
      ...flagLabel,
      '.metadata.labels.kubernetes.io/hostname': ['OWN', 'other'],
      '.metadata.annotations.volumes.kubernetes.io/controller-managed-attach-detach': ['true', undefined],
      '.status.capacity.hugepages-3Mi': [undefined, '0'],
      '.status.allocatable.hugepages-3Mi': [undefined, '0'],
    });
    await restartBoth();
    // Kubernetes applies --node-labels only when it creates the Node.
    await expectDifferences(flagLabel);
    expect((await views())[0]).toMatchObject({ '.status.allocatable.example.test/licence': '1' });
  });

  test("comes back after its deletion, and Kubernetes' at a restart", async () => {
    await onBoth('kubectl delete node $NODE');
    await eventually(() => host.sh('kubectl get node host'));
    expect(await host.sh('sleep 3; kubectl get nodes -o name')).toBe('node/host');
    await restartBoth();
    await eventually(() => views());
    await expectDifferences({});
  });
});

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { composeHelpers, server } from '../support/hosts/workloads/compose-projects.ts';

/** A web server that answers with its pod's name. */
const webPod = (labels: Record<string, string>) => ({
  metadata: { labels },
  spec: {
    // As process 1, httpd ignores SIGTERM.
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: 'web',
        image: busyboxImageName,
        command: [
          'sh',
          '-c',
          'mkdir -p /www && hostname > /www/index.html && echo ready && exec httpd -f -v -p 8080 -h /www',
        ],
        ports: [{ name: 'http', containerPort: 8080 }],
        readinessProbe: { httpGet: { path: '/', port: 'http' }, periodSeconds: 1 },
      },
    ],
  },
});

const deployment = (replicas: number) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', namespace: 'default' },
  spec: { replicas, selector: { matchLabels: { app: 'web' } }, template: webPod({ app: 'web' }) },
});

const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web', namespace: 'default' },
  spec: {
    type: 'NodePort',
    selector: { app: 'web' },
    ports: [{ port: 80, targetPort: 'http', nodePort: 30080 }],
  },
};

export function workloadsSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;

  beforeAll(async () => {
    cluster = await borrow();
  });

  it('has one ready node and its system objects', async () => {
    expect(await cluster.kubectl(['get', 'nodes', '--no-headers'])).toMatch(/^node-a\s+Ready\s/);
    expect(await cluster.kubectl(['get', 'service', 'kubernetes', '-o', 'jsonpath={.spec.clusterIP}'])).toBe(
      '10.96.0.1',
    );
    expect(
      await cluster.kubectl(['get', 'service', '-n', 'kube-system', 'kube-dns', '-o', 'jsonpath={.spec.clusterIP}']),
    ).toBe('10.96.0.10');
  });

  it('runs a Deployment behind a Service: cluster IP, node port, DNS name', async () => {
    await cluster.apply({ apiVersion: 'v1', kind: 'List', items: [deployment(3), service] });
    expect(await cluster.kubectl(['rollout', 'status', 'deployment/web', '--timeout=60s'])).toContain(
      'successfully rolled out',
    );
    const names = (
      await cluster.kubectl(['get', 'pods', '-l', 'app=web', '-o', 'jsonpath={.items[*].metadata.name}'])
    ).split(' ');
    expect(names).toHaveLength(3);
    const clusterIP = await cluster.kubectl(['get', 'service', 'web', '-o', 'jsonpath={.spec.clusterIP}']);
    const answers = new Set<string>();
    await eventually(async () => {
      answers.add((await cluster.fetch(`http://${clusterIP}/`)).trim());
      expect([...answers].sort()).toEqual([...names].sort());
    });
    expect(names).toContain((await cluster.fetch(`http://${cluster.namespace.address}:30080/`)).trim());
    const inside = await cluster.kubectl([
      'exec',
      names[0] ?? '',
      '--',
      'wget',
      '-qO-',
      'http://web.default.svc.cluster.local/',
    ]);
    expect(names).toContain(inside.trim());
    const short = await cluster.kubectl(['exec', names[0] ?? '', '--', 'wget', '-qO-', 'http://web/']);
    expect(names).toContain(short.trim());
  });

  it.each([
    ['ReplicaSet', 'apps/v1', { matchLabels: { app: 'ReplicaSet' } }],
    ['ReplicationController', 'v1', { app: 'ReplicationController' }],
  ])('%s should serve a basic image on each replica with a public image', async (kind, apiVersion, selector) => {
    const spec = { replicas: 2, selector, template: webPod({ app: kind }) };
    await cluster.apply({ apiVersion, kind, metadata: { name: 'basic', namespace: 'default' }, spec });
    await eventually(async () => {
      const listed = await cluster.kubectl([
        'get',
        'pods',
        '-l',
        `app=${kind}`,
        '-o',
        'jsonpath={.items[*].metadata.name}',
      ]);
      const names = listed.split(' ');
      expect(names).toHaveLength(2);
      for (const name of names) {
        const answer = await cluster.kubectl(['get', '--raw', `/api/v1/namespaces/default/pods/${name}/proxy/`]);
        expect(answer.trim()).toBe(name);
      }
    });
    await cluster.kubectl(['delete', kind, 'basic', '--cascade=orphan']);
    await cluster.kubectl(['delete', 'pods', '-l', `app=${kind}`, '--grace-period=1']);
  });

  it("gives a LoadBalancer Service the host's address", async () => {
    await cluster.kubectl([
      'expose',
      'deployment',
      'web',
      '--name=balanced',
      '--port=8088',
      '--target-port=http',
      '--type=LoadBalancer',
    ]);
    const { address } = cluster.namespace;
    await eventually(async () => {
      expect(await cluster.kubectl(['get', 'service', 'balanced'])).toMatch(
        new RegExp(`LoadBalancer +\\S+ +${address} `),
      );
      expect(await cluster.fetch(`http://${address}:8088/`)).toMatch(/^web-/);
    });
    await cluster.kubectl(['delete', 'service', 'balanced', '--timeout=30s']);
  });

  it('Proxy version v1 A set of valid responses are returned for both pod and service Proxy', async () => {
    // Responds with the method and path. It reads the whole request, since unread data would reset the connection.
    const answer = String.raw`read -r method path _; length=0
      while read -r name value && [ "$name" != "$(printf '\r')" ]; do
        case "$name" in [Cc]ontent-[Ll]ength:) length=$(echo "$value" | tr -d '\r') ;; esac
      done
      head -c "$length" > /dev/null
      text="$method $path"
      printf 'HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s' $(printf %s "$text" | wc -c) "$text"`;
    const command = ['sh', '-c', 'echo "$0" > /answer; while :; do nc -l -p 8080 -e sh /answer; done', answer];
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'List',
      items: [
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name: 'echo', namespace: 'default', labels: { app: 'echo' } },
          spec: { containers: [{ name: 'c', image: busyboxImageName, command }] },
        },
        {
          apiVersion: 'v1',
          kind: 'Service',
          metadata: { name: 'echo', namespace: 'default' },
          spec: { selector: { app: 'echo' }, ports: [{ port: 80, targetPort: 8080 }] },
        },
      ],
    });
    await cluster.kubectl(['wait', '--for=condition=Ready', 'pod/echo', '--timeout=60s']);
    for (const target of ['pods/echo:8080', 'services/echo:80']) {
      for (const [verb, method, ...more] of [
        ['get', 'GET'],
        ['create', 'POST', '-f', '-'],
        ['replace', 'PUT', '-f', '-'],
        ['delete', 'DELETE'],
      ] as const) {
        const url = `/api/v1/namespaces/default/${target}/proxy/some/path?q=1`;
        await eventually(async () =>
          expect(await cluster.kubectl([verb, '--raw', url, ...more], '{}')).toContain(`${method} /some/path?q=1`),
        );
      }
    }
    await cluster.kubectl(['delete', 'pod/echo', 'service/echo', '--now']);
  });

  it('never lets a packet to a service address without rules leave the machine', async () => {
    // The link's own counters also include the kernel's ARP and IPv6 neighbour discovery.
    const nft = (...args: string[]) => cluster.namespace.run('nft', args);
    await nft(
      'add table ip leaks; add chain ip leaks out { type filter hook postrouting priority 500; }; add rule ip leaks out oifname uplink tcp dport 80 counter',
    );
    const packetsAfterRequestTo = async (address: string) => {
      const result = await cluster.namespace.run('/bin/busybox', ['nc', '-w', '1', address, '80']);
      expect(result.code).toBe(1);
      return Number(/packets (\d+)/.exec((await nft('list table ip leaks')).stdout)?.[1]);
    };
    expect(await packetsAfterRequestTo('10.96.222.33')).toBe(0);
    expect(await packetsAfterRequestTo('192.168.77.33')).toBeGreaterThan(0);
    await nft('delete table ip leaks');
  });

  it('supports kubectl get all and describe', async () => {
    const all = await cluster.kubectl(['get', 'all']);
    for (const line of [
      /pod\/web-\w+-\w+\s+1\/1\s+Running\s+0/,
      /service\/web\s+NodePort/,
      /deployment.apps\/web\s+3\/3\s+3\s+3/,
      /replicaset.apps\/web-\w+\s+3\s+3\s+3/,
    ]) {
      expect(all).toMatch(line);
    }
    const described = await cluster.kubectl(['describe', 'deployment', 'web']);
    expect(described).toContain('ScalingReplicaSet');
    const [name = ''] = (await cluster.kubectl(['get', 'pods', '-l', 'app=web', '-o', 'name'])).split('\n');
    // Recent kubectl versions omit events when describing several objects.
    const pod = await cluster.kubectl(['describe', name]);
    expect(pod).toContain('Successfully assigned default/web-');
    expect(pod).toContain('Container started');
  });

  it('shows, follows and limits logs', async () => {
    const pod = (await cluster.kubectl(['get', 'pods', '-l', 'app=web', '-o', 'name'])).split('\n')[0] ?? '';
    expect(await cluster.kubectl(['logs', pod, '--tail=1'])).not.toBe('');
    expect((await cluster.kubectl(['logs', pod])).startsWith('ready\n')).toBe(true);
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'counter', namespace: 'default' },
      spec: {
        restartPolicy: 'Never',
        containers: [
          {
            name: 'c',
            image: busyboxImageName,
            command: ['sh', '-c', 'for i in 1 2 3; do echo line $i; sleep 1; done'],
          },
        ],
      },
    });
    await cluster.kubectl([
      'wait',
      '--for=jsonpath={.status.containerStatuses[0].state}',
      'pod/counter',
      '--timeout=30s',
    ]);
    const followed = await eventually(async () => {
      const text = await cluster.kubectl(['logs', '-f', 'counter']);
      expect(text).toContain('line 1');
      return text;
    });
    expect(followed).toBe('line 1\nline 2\nline 3\n');
    expect(await cluster.kubectl(['logs', 'counter', '--since=1h', '--timestamps'])).toMatch(
      /^\d{4}-\d\d-\d\dT\S+ line 1\n/,
    );
  });

  it('kubectl exec supports a TTY', async () => {
    const pod = (await cluster.kubectl(['get', 'pods', '-l', 'app=web', '-o', 'name'])).split('\n')[0] ?? '';
    const terminal = await cluster.namespace.run(
      'script',
      ['-qec', `kubectl exec -it ${pod} -- sh -c 'test -t 0 && echo is-a-terminal'`, '/dev/null'],
      { env: cluster.env },
    );
    expect(terminal.stdout).toContain('is-a-terminal');
  });

  it('copies files both ways', async () => {
    const pod = (
      await cluster.kubectl(['get', 'pods', '-l', 'app=web', '-o', 'jsonpath={.items[0].metadata.name}'])
    ).trim();
    const local = join(cluster.home, 'file.bin');
    const bytes = Buffer.from(Array.from({ length: 300_000 }, (_, i) => (i * 7) % 256));
    writeFileSync(local, bytes);
    await cluster.kubectl(['cp', local, `${pod}:/tmp/file.bin`]);
    await cluster.kubectl(['cp', `${pod}:/tmp/file.bin`, `${local}.back`]);
    expect(readFileSync(`${local}.back`).equals(bytes)).toBe(true);
  });

  it('scales, updates and rolls back', async () => {
    await cluster.kubectl(['scale', 'deployment/web', '--replicas=5']);
    await cluster.kubectl(['rollout', 'status', 'deployment/web', '--timeout=60s']);
    expect(await cluster.kubectl(['get', 'deployment', 'web', '-o', 'jsonpath={.status.readyReplicas}'])).toBe('5');
    await cluster.kubectl(['set', 'env', 'deployment/web', 'COLOR=blue']);
    await cluster.kubectl(['rollout', 'status', 'deployment/web', '--timeout=90s']);
    expect(await cluster.kubectl(['rollout', 'history', 'deployment/web'])).toMatch(/\n2 /);
    await cluster.kubectl(['rollout', 'undo', 'deployment/web']);
    await cluster.kubectl(['rollout', 'status', 'deployment/web', '--timeout=90s']);
    expect(
      await cluster.kubectl(['get', 'deployment', 'web', '-o', 'jsonpath={.spec.template.spec.containers[0].env}']),
    ).toBe('');
    await cluster.kubectl(['scale', 'deployment/web', '--replicas=3']);
  });

  it('runs a Compose project: names, a published port, and a volume that outlasts down', async () => {
    const { skiff, project, exec, podNames } = composeHelpers(() => cluster);
    const compose = project('shop', {
      services: {
        db: { ...server('db'), volumes: ['data:/data'] },
        web: { ...server('web'), ports: ['8091:80'], depends_on: ['db'] },
      },
      volumes: { data: null },
    });
    await skiff(...compose, 'up', '--wait');
    expect(await eventually(() => cluster.fetch('http://127.0.0.1:8091/'))).toBe('web\n');
    expect(await eventually(() => exec('shop', 'web', 'timeout 5 wget -qO- http://db/'))).toBe('db\n');
    await exec('shop', 'db', 'echo kept >/data/file');
    await skiff(...compose, 'down');
    expect(await podNames('shop')).toBe('');
    await skiff(...compose, 'up', '--wait', 'db');
    expect(await exec('shop', 'db', 'cat /data/file')).toBe('kept\n');
    await skiff(...compose, 'down', '--volumes');
  });

  it('completes a Job', async () => {
    await cluster.apply({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'sum', namespace: 'default' },
      spec: {
        completions: 2,
        template: {
          spec: {
            restartPolicy: 'Never',
            containers: [{ name: 'c', image: busyboxImageName, command: ['sh', '-c', 'echo $((6*7))'] }],
          },
        },
      },
    });
    await cluster.kubectl(['wait', '--for=condition=complete', 'job/sum', '--timeout=60s']);
    expect(await cluster.kubectl(['logs', 'job/sum'])).toBe('42\n');
    expect(await cluster.kubectl(['get', 'job', 'sum', '-o', 'jsonpath={.status.succeeded}'])).toBe('2');
  });

  it('runs a DaemonSet on the node', async () => {
    await cluster.apply({
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'each', namespace: 'default' },
      spec: { selector: { matchLabels: { app: 'each' } }, template: webPod({ app: 'each' }) },
    });
    await cluster.kubectl(['rollout', 'status', 'daemonset/each', '--timeout=60s']);
    expect(await cluster.kubectl(['get', 'daemonset', 'each', '-o', 'jsonpath={.status.numberReady}'])).toBe('1');
  });

  it('gives config maps, secrets and the downward API to containers, and updates them live', async () => {
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'List',
      items: [
        {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name: 'conf', namespace: 'default' },
          data: { color: 'red' },
        },
        {
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name: 'sec', namespace: 'default' },
          stringData: { word: 'sesame' },
        },
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name: 'volumes', namespace: 'default', labels: { tier: 'x' } },
          spec: {
            terminationGracePeriodSeconds: 1,
            containers: [
              {
                name: 'c',
                image: busyboxImageName,
                command: ['sleep', '3600'],
                env: [
                  { name: 'WORD', valueFrom: { secretKeyRef: { name: 'sec', key: 'word' } } },
                  { name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
                ],
                envFrom: [{ prefix: 'CONF_', configMapRef: { name: 'conf' } }],
                volumeMounts: [
                  { name: 'conf', mountPath: '/conf' },
                  { name: 'all', mountPath: '/all' },
                  { name: 'scratch', mountPath: '/scratch' },
                ],
              },
            ],
            volumes: [
              { name: 'conf', configMap: { name: 'conf' } },
              { name: 'scratch', emptyDir: { medium: 'Memory' } },
              {
                name: 'all',
                projected: {
                  sources: [
                    { secret: { name: 'sec' } },
                    { downwardAPI: { items: [{ path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } }] } },
                  ],
                },
              },
            ],
          },
        },
      ],
    });
    await cluster.kubectl(['wait', '--for=condition=Ready', 'pod/volumes', '--timeout=30s']);
    const sh = (script: string) => cluster.exec('volumes', script);
    expect(await sh('echo $WORD $CONF_color; cat /conf/color /all/word /all/labels')).toBe(
      'sesame red\nredsesametier="x"',
    );
    expect(await sh('echo $IP')).toMatch(/^10\.244\.\d+\.\d+\n$/);
    expect(await sh('cat /var/run/secrets/kubernetes.io/serviceaccount/namespace')).toBe('default');
    await cluster.kubectl(['patch', 'configmap', 'conf', '-p', '{"data":{"color":"green"}}']);
    await eventually(async () => expect(await sh('cat /conf/color')).toBe('green'), { withinMs: 90_000 });
  });

  it('reports an image pull failure', async () => {
    await cluster.kubectl(['run', 'nothing', '--image=localhost:1/no/such:image']);
    await eventually(async () => {
      expect(await cluster.kubectl(['get', 'pod', 'nothing', '--no-headers'])).toMatch(/ErrImagePull|ImagePullBackOff/);
    });
    expect(await cluster.kubectl(['events', '--for', 'pod/nothing'])).toContain('Failed to pull image');
    await cluster.kubectl(['delete', 'pod', 'nothing', '--now']);
  });

  it('rejects an invalid manifest', async () => {
    const result = await cluster.tryKubectl(
      ['apply', '-f', '-'],
      '{"apiVersion":"v1","kind":"Pod","metadata":{"name":"x"},"spec":{"containers":"no"}}',
    );
    expect(result.code).not.toBe(0);
    expect(result.stderr).toMatch(/cannot unmarshal|ValidationError|error validating|strict decoding/i);
  });

  it('deletes workloads and their dependents', async () => {
    await cluster.kubectl([
      'delete',
      'deployment/web',
      'service/web',
      'daemonset/each',
      'job/sum',
      'pod/counter',
      'pod/volumes',
      '--timeout=90s',
    ]);
    await eventually(async () => expect(await cluster.kubectl(['get', 'pods', '--no-headers'])).toBe(''));
    const result = await cluster.tryKubectl(['get', 'replicasets', '--no-headers']);
    expect(result.stdout).toBe('');
  });
}

import { afterAll, beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { unmet, whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { UpstreamNode, whyNoUpstreamNode } from '../support/hosts/upstream-node.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { echoPod, echoService, list } from '../support/hosts/workloads/network-pods.ts';

const patiently = { timeout: 90_000, interval: 500 };

describe.skipIf(unmet(whyNoUpstreamNode(), whyNoContainers(), whyNoKubectl()))(
  "Kubernetes' kubelet and kube-proxy",
  () => {
    let host: PrivateHost;
    let upstreamNode: UpstreamNode;
    const apply = (...objects: object[]) => host.sh('kubectl apply -f -', JSON.stringify(list(...objects)));
    const get = (object: string, path: string) => host.sh(`kubectl get ${object} -o jsonpath='{${path}}'`);
    const printLogsOnFailure = () =>
      onTestFailed(async () => console.error((await host.attempt('tail -n 20 kube*.log; kubectl get events')).stdout));

    beforeAll(async () => {
      host = await PrivateHost.create();
      upstreamNode = await UpstreamNode.prepare(host);
      await host.sh('skiff up; skiff image load busybox.tar');
    });

    afterAll(() => host?.remove());

    test('the kubelet joins with a bootstrap token, and gets both certificates', async () => {
      printLogsOnFailure();
      await upstreamNode.join();
      expect(await get('node upstream', '.spec.podCIDR')).toBe('10.244.1.0/24');
      await expect
        .poll(() => host.sh('kubectl get csr --no-headers'), patiently)
        .toMatch(/kubelet-serving.*Approved,Issued/);
    });

    test('pods of both nodes reach each other through a Service, by its name', async () => {
      printLogsOnFailure();
      await upstreamNode.startProxy();
      await apply(echoPod('a', 'host'), echoPod('b', 'upstream'), echoService('echo', { type: 'NodePort' }));
      await host.sh('kubectl wait --for=condition=Ready pod/a pod/b --timeout=90s');
      const ask = (url: string) =>
        `for i in $(seq 16); do busybox timeout 3 busybox wget -qO- ${url}/cgi-bin/who || { echo failed; break; }; done`;
      const answering = (prefix: string, url: string) =>
        host.sh(`${prefix} sh -c '${ask(url)}' | cut -d" " -f1 | sort -u`);
      for (const pod of ['a', 'b'])
        await expect.poll(() => answering(`kubectl exec ${pod} --`, 'http://echo'), patiently).toBe('a\nb');
      const nodePort = await get('service echo', '.spec.ports[0].nodePort');
      await expect.poll(() => answering('', `http://${upstreamNode.address}:${nodePort}`), patiently).toBe('a\nb');
      expect(await get('endpointslices -n kube-system', '.items[*].endpoints[*].nodeName')).toBe('host');
    });

    test('ConfigMaps, Secrets and tokens reach its pods, and logs and metrics come back', async () => {
      printLogsOnFailure();
      await host.sh(`kubectl create configmap settings --from-literal a=from-configmap
      kubectl create secret generic password --from-literal b=from-secret`);
      const reader = echoPod('reader', 'upstream');
      const container = {
        ...reader.spec.containers[0],
        command: ['sh', '-c', 'echo $a $b; wc -c </var/run/secrets/kubernetes.io/serviceaccount/token'],
        envFrom: [{ configMapRef: { name: 'settings' } }, { secretRef: { name: 'password' } }],
      };
      await apply({ ...reader, spec: { ...reader.spec, restartPolicy: 'Never', containers: [container] } });
      await expect.poll(() => get('pod reader', '.status.phase'), patiently).toBe('Succeeded');
      expect(await host.sh('kubectl logs reader')).toMatch(/^from-configmap from-secret\n\d{3,}$/);
      await expect.poll(() => host.sh('kubectl top node upstream --no-headers'), patiently).toMatch(/^upstream +\d+m/);
    });

    test('port-forward and drain work, and the API server has refused nothing', async () => {
      printLogsOnFailure();
      await host.sh('setsid kubectl port-forward pod/b 18080:8080 >forward.log 2>&1 &');
      await expect
        .poll(() => host.sh('busybox wget -qO- http://127.0.0.1:18080/cgi-bin/who'), patiently)
        .toMatch(/^b /);
      await host.sh('kubectl drain upstream --force --timeout=90s');
      expect(await host.sh('kubectl get pods -o name')).toBe('pod/a');
      const refusals = await host.sh(
        "grep -hE 'system:node:upstream.* cannot |is invalid:|could not find the requested' kubelet.log kube-proxy.log || true",
      );
      // The kubelet may read a pod once more after its deletion, which Kubernetes' Node authorizer refuses too.
      expect(refusals.replace(/^.*Failed to get status for pod.*no relationship found.*"default\/b"\n?/gm, '')).toBe(
        '',
      );
    });

    /** Runs a pod with a container for each entry on both nodes, and deletes them when the test ends. */
    async function onBothNodes(name: string, containers: Record<string, object>, spec: object = {}): Promise<string[]> {
      const both = ['host', 'upstream'].map((node) => echoPod(`${name}-${node}`, node));
      await apply(
        ...both.map((pod) => ({
          ...pod,
          metadata: { name: pod.metadata.name },
          spec: {
            ...pod.spec,
            ...spec,
            containers: Object.entries(containers).map(([name, more]) => ({ name, image: busyboxImageName, ...more })),
          },
        })),
      );
      const names = both.map(({ metadata }) => metadata.name);
      onTestFinished(async () => void (await host.sh(`kubectl delete pod ${names.join(' ')}`)));
      return names;
    }

    test('odd quantities give the same limits on both nodes', async () => {
      printLogsOnFailure();
      const divisor = { resourceFieldRef: { resource: 'limits.memory', divisor: '1' } };
      const show = `cd /sys/fs/cgroup; echo $BYTES $(cat memory.max cpu.max memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us 2>/dev/null) \
      $(grep ' /scratch ' /proc/mounts | grep -o 'size=[0-9]*k')`;
      const limited = (memory: string, cpu: string, volume: string) => ({
        command: ['sh', '-c', `${show}; exec sleep 999`],
        env: [{ name: 'BYTES', valueFrom: divisor }],
        resources: { requests: { memory: '400m', cpu: '100u' }, limits: { memory, cpu, 'ephemeral-storage': '1.2Gi' } },
        volumeMounts: [{ name: volume, mountPath: '/scratch' }],
      });
      const volumes = ['400m', '0.1Gi'].map((sizeLimit, i) => ({
        name: `v${i}`,
        emptyDir: { medium: 'Memory', sizeLimit },
      }));
      const containers = {
        a: limited('1.2Gi', '12e-1', 'v0'),
        b: limited('1e9', '0.1005', 'v1'),
        c: limited('4Ei', '1k', 'v1'),
      };
      const names = await onBothNodes('amounts', containers, { volumes });
      await host.sh(`kubectl wait --for=condition=Ready pod ${names.join(' ')} --timeout=90s`);
      const logs = (name: string) => host.sh(`for c in a b c; do kubectl logs ${name} -c $c; done`);
      for (const name of names)
        await expect.poll(() => logs(name), patiently).toMatch(/^1288490189 .*size=4k\n.*k\n.*k$/);
      const [own, upstream] = await Promise.all(names.map(logs));
      expect(own).toBe(upstream);
    });

    test('odd HTTP responses give the same probe results on both nodes', async () => {
      printLogsOnFailure();
      const ok = 'HTTP/1.1 200 OK\r\n';
      const responses = {
        'long-body': [`${ok}Content-Length: 2\r\n\r\nok\nmore`, undefined],
        'spaced-name': [`${ok}X-A : y\r\n\r\n`, undefined],
        'short-body': [`${ok}Content-Length: 5\r\n\r\nok`, 'probe errored'],
        'no-location': ['HTTP/1.1 302 Found\r\n\r\n', 'probe warning'],
        'no-colon': [`${ok}hello\r\n\r\n`, 'probe failed: .*malformed MIME header'],
      };
      const answer =
        'while read -r line && echo "$line" | grep -q "[A-Z]"; do echo "$line" >&2; done; printf %s "$RESPONSE"';
      const httpHeaders = [{ name: 'x-api-key', value: 'k' }];
      const containers = Object.entries(responses).map(([name, [value]], i) => [
        name,
        {
          command: ['nc', '-ll', '-p', `${80 + i}`, '-e', 'sh', '-c', answer],
          env: [{ name: 'RESPONSE', value }],
          readinessProbe: { httpGet: { port: 80 + i, httpHeaders }, periodSeconds: 2, timeoutSeconds: 5 },
        },
      ]);
      for (const name of await onBothNodes('probes', Object.fromEntries(containers))) {
        const ready = () => get(`pod ${name}`, '.status.containerStatuses[?(@.ready==true)].name');
        await expect
          .poll(async () => (await ready()).split(' ').sort(), patiently)
          .toEqual(['long-body', 'no-location', 'spaced-name']);
        const events = () => get(`events --field-selector involvedObject.name=${name}`, '.items[*].message');
        for (const [, event] of Object.values(responses))
          if (event) await expect.poll(events, patiently).toMatch(new RegExp(event));
        const request = await host.sh(`kubectl logs ${name} -c long-body`);
        expect(request).toMatch(/^Host: [\d.]+:80$/m);
        expect(request).toMatch(/^X-Api-Key: k$/m);
      }
    });
  },
);

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { kubectlProgram } from '../support/hosts/requirements.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

const labels = { app: 'web' };
const web = (more: { readonly image?: string; readonly value?: string } = {}) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', namespace: 'default', labels },
  spec: {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        terminationGracePeriodSeconds: 0,
        containers: [
          {
            name: 'c',
            image: more.image ?? busyboxImageName,
            command: ['sh', '-c', 'echo started $A; mkdir /w; echo hi > /w/index.html; exec httpd -f -p 8080 -h /w'],
            env: [{ name: 'A', value: more.value ?? '1' }],
            ports: [{ name: 'http', containerPort: 8080 }],
          },
        ],
      },
    },
  },
});
const configMap = (name: string, data: Readonly<Record<string, string>>, more: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default', ...more },
  data,
});

export function kubectlSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;
  /** Runs a command line that is split at spaces. Arguments that contain spaces go in `more`. */
  const kubectl = (line: string, input?: unknown, ...more: string[]) =>
    cluster.kubectl([...line.split(' '), ...more], input === undefined ? undefined : JSON.stringify(input));
  const refused = async (line: string, input?: unknown, ...more: string[]) => {
    const args = [...line.split(' '), ...more];
    const result = await cluster.tryKubectl(args, input === undefined ? undefined : JSON.stringify(input));
    expect(result.code, line).not.toBe(0);
    return result.stderr;
  };
  const file = (name: string, content: unknown) => {
    const path = join(cluster.home, name);
    mkdirSync(join(path, '..'), { recursive: true });
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content), { mode: 0o700 });
    return path;
  };
  const managers = async (what: string) =>
    (await kubectl(`get ${what} --show-managed-fields -o jsonpath={.metadata.managedFields[*].manager}`)).split(' ');

  beforeAll(async () => {
    cluster = await borrow();
  });

  it('apply creates, detects no change, updates and removes omitted fields', async () => {
    expect(await kubectl('apply -f -', web())).toBe('deployment.apps/web created\n');
    expect(await kubectl('apply -f -', web())).toBe('deployment.apps/web unchanged\n');
    await kubectl('rollout status deployment/web --timeout=60s');
    expect(await kubectl('apply -f -', configMap('a', { x: '1', y: '2' }))).toBe('configmap/a created\n');
    expect(await kubectl('apply -f -', configMap('a', { x: '1' }))).toBe('configmap/a configured\n');
    expect(await kubectl('get cm a -o jsonpath={.data}')).toBe('{"x":"1"}');
  });

  it('apply --server-side takes over from client-side apply, and reports conflicts', async () => {
    expect(await kubectl('apply --server-side -f -', configMap('a', { x: '1' }))).toBe(
      'configmap/a serverside-applied\n',
    );
    expect(await managers('cm/a')).toEqual(['kubectl', 'kubectl-last-applied']);
    const other = 'apply --server-side --field-manager=other -f -';
    expect(await refused(other, configMap('a', { x: '2' }))).toContain(
      'Apply failed with 1 conflict: conflict with "kubectl": .data.x',
    );
    await kubectl(`${other} --force-conflicts`, configMap('a', { x: '2' }));
    expect((await managers('cm/a')).sort()).toEqual(['kubectl-last-applied', 'other']);
    await kubectl(other, configMap('a', {}));
    expect(await kubectl('get cm a -o jsonpath={.data}')).toBe('');
  });

  it('apply --prune, diff and kustomize', async () => {
    const set = ['one', 'two'].map((name) => configMap(name, {}, { labels: { set: 'p' } }));
    const prune = 'apply --prune -l set=p --prune-allowlist=core/v1/ConfigMap -f -';
    await kubectl(prune, { apiVersion: 'v1', kind: 'List', items: set });
    expect(await kubectl(prune, set[0])).toContain('configmap/two pruned\n');
    const changed = await cluster.tryKubectl(['diff', '-f', '-'], JSON.stringify(configMap('one', { new: 'value' })));
    expect(changed).toMatchObject({ code: 1 });
    expect(changed.stdout).toMatch(/^\+ {2}new: value$/m);
    const { stdout } = await cluster.tryKubectl(['diff', '-f', '-'], JSON.stringify(web({ image: 'other' })));
    expect(stdout).toMatch(/^- .*image: .*busybox[\s\S]*^\+ .*image: other$/m);
    file('kust/cm.yaml', configMap('k', { a: 'b' }));
    file('kust/kustomization.yaml', 'resources: [cm.yaml]\nnamePrefix: pre-\n');
    expect(await kubectl(`apply -k ${join(cluster.home, 'kust')}`)).toBe('configmap/pre-k created\n');
    expect(await kubectl(`delete -k ${join(cluster.home, 'kust')}`)).toContain('configmap "pre-k" deleted');
  });

  it('edit, patch, replace, label and annotate', async () => {
    const editor = file(
      'editor.sh',
      '#!/bin/sh\nsed -i "s/^  name: one/  name: one\\n  annotations: {edited: here}/" "$1"\n',
    );
    const edited = await cluster.namespace.run(kubectlProgram, ['edit', 'cm', 'one'], {
      env: { ...cluster.env, KUBE_EDITOR: editor },
    });
    expect(edited).toMatchObject({ code: 0, stdout: 'configmap/one edited\n' });
    expect(await kubectl('get cm one -o jsonpath={.metadata.annotations.edited}')).toBe('here');
    await kubectl('patch cm one --type=merge -p {"data":{"m":"1"}}');
    await kubectl('patch cm one -p {"data":{"s":"1"}}');
    await kubectl(
      'patch cm one --type=json -p [{"op":"remove","path":"/data/m"},{"op":"add","path":"/data/j","value":"1"}]',
    );
    expect(await kubectl('get cm one -o jsonpath={.data}')).toBe('{"j":"1","s":"1"}');
    expect(await refused('patch cm one --type=json -p [{"op":"test","path":"/data/j","value":"2"}]')).toContain(
      'The request is invalid: the server rejected our request due to an error in our request',
    );
    const uid = () => kubectl('get cm one -o jsonpath={.metadata.uid}');
    const before = await uid();
    await kubectl('replace -f -', configMap('one', { r: '1' }));
    expect(await uid()).toBe(before);
    await kubectl('replace --force -f -', configMap('one', { r: '1' }));
    expect(await uid()).not.toBe(before);
    expect(await kubectl('label cm one a=b')).toBe('configmap/one labeled\n');
    expect(await refused('label cm one a=c')).toContain("'a' already has a value (b), and --overwrite is false");
    expect(await kubectl('label cm one a=c --overwrite')).toBe('configmap/one labeled\n');
    expect(await kubectl('label cm one a-')).toBe('configmap/one unlabeled\n');
    expect(await kubectl('annotate cm one a=b')).toBe('configmap/one annotated\n');
  });

  it('get supports each output format', async () => {
    expect(await kubectl('get deploy web -o name')).toBe('deployment.apps/web\n');
    expect(await kubectl('get deploy web')).toMatch(
      /^NAME +READY +UP-TO-DATE +AVAILABLE +AGE\nweb +1\/1 +1 +1 +\d+s\n$/,
    );
    expect(await kubectl('get deploy web -o wide')).toMatch(
      /CONTAINERS +IMAGES +SELECTOR\n.* c +\S*busybox\S* +app=web\n$/,
    );
    expect(await kubectl('get deploy web -o custom-columns=N:.metadata.name,X:.none')).toMatch(/^N +X\nweb +<none>\n$/);
    expect(JSON.parse(await kubectl('get deploy web -o json'))).toMatchObject({
      kind: 'Deployment',
      spec: { replicas: 1 },
    });
    expect(await kubectl('get deploy web -o yaml')).toMatch(/^apiVersion: apps\/v1\nkind: Deployment\n/);
    expect(await kubectl('get cm --chunk-size=1 -o name')).toContain('configmap/one\n');
    expect(await kubectl('get all -o name')).toMatch(
      /^pod\/web-\S+\nservice\/kubernetes\ndeployment.apps\/web\nreplicaset.apps\/web-\S+\n$/,
    );
    expect(await refused('get nothing')).toBe('error: the server doesn\'t have a resource type "nothing"\n');
    expect(await kubectl('api-resources --api-group=apps -o name')).toContain('deployments.apps\n');
    expect(await kubectl('api-versions')).toContain('apps/v1\n');
    expect(await kubectl('explain pods.spec.containers.image')).toMatch(
      /KIND: +Pod\nVERSION: +v1\n\nFIELD: image <string>\n/,
    );
    expect(await kubectl('__complete get pods', undefined, '')).toMatch(/^web-\S+\n:4\n/);
    expect(await kubectl('cluster-info')).toContain('Kubernetes control plane');
    expect(await kubectl('version')).toMatch(/^Client Version: v1.*\n[\s\S]*Server Version: v1\.36/);
    expect(await kubectl('cluster-info dump')).toContain('"kind": "DeploymentList"');
    await eventually(async () => expect(await kubectl('top pods')).toMatch(/^NAME +CPU\(cores\) +MEMORY\(bytes\)/));
  });

  it('watches and waits', async () => {
    const watcher = cluster.namespace.spawn(
      kubectlProgram,
      ['get', 'cm', 'w', '--watch', '-o', 'name', '--ignore-not-found'],
      cluster.env,
    );
    try {
      await kubectl('create cm w');
      for await (const chunk of watcher.stdout ?? []) {
        expect(String(chunk)).toContain('configmap/w');
        break;
      }
    } finally {
      watcher.kill();
    }
    await kubectl('wait --for=condition=Available deploy/web --timeout=60s');
    await kubectl('wait --for=jsonpath={.status.readyReplicas}=1 deploy/web --timeout=60s');
    await kubectl('delete cm w --wait=false');
    await kubectl('wait --for=delete cm/w --timeout=60s');
    expect(await refused('wait --for=condition=Nothing deploy/web --timeout=1s')).toContain(
      'timed out waiting for the condition',
    );
  });

  it('rollout, scale, autoscale, set and expose', async () => {
    await kubectl('set env deploy/web A=2');
    await kubectl('rollout status deploy/web --timeout=60s');
    expect(await kubectl('rollout history deploy/web')).toMatch(/1 +<none>\n2 +<none>\n/);
    await kubectl('rollout undo deploy/web');
    await kubectl('rollout status deploy/web --timeout=60s');
    expect(await kubectl('set env deploy/web --list')).toContain('A=1\n');
    expect(await kubectl('rollout pause deploy/web')).toBe('deployment.apps/web paused\n');
    expect(await refused('rollout pause deploy/web')).toContain('is already paused');
    expect(await kubectl('rollout resume deploy/web')).toBe('deployment.apps/web resumed\n');
    await kubectl('rollout restart deploy/web');
    await kubectl('set resources deploy/web --limits=memory=64Mi');
    await kubectl('rollout status deploy/web --timeout=60s');
    expect(await kubectl('set image deploy/web c=none --dry-run=server -o jsonpath={..image}')).toBe('none');
    expect(await refused('scale deploy/web --replicas=2 --current-replicas=7')).toContain(
      'Expected replicas to be 7, was 1',
    );
    await kubectl('scale deploy/web --replicas=2');
    await kubectl('rollout status deploy/web --timeout=60s');
    // The flag has another name since v1.34.
    const cpu = (await kubectl('autoscale --help')).includes('--cpu=') ? '--cpu=80%' : '--cpu-percent=80';
    expect(await kubectl(`autoscale deploy/web --min=2 --max=3 ${cpu}`)).toContain('autoscaled');
    expect(await kubectl('expose deploy/web --port=80 --target-port=http')).toBe('service/web exposed\n');
    await eventually(async () =>
      expect(await kubectl('get endpointslices -l kubernetes.io/service-name=web')).toMatch(
        /10\.244\.\d+\.\d+,10\.244/,
      ),
    );
    await kubectl('delete hpa web');
  });

  it('streams: exec, attach, logs, cp, run and port-forward', async () => {
    expect(await kubectl('exec deploy/web -- cat /w/index.html')).toBe('hi\n');
    expect(await kubectl('logs deploy/web --all-containers')).toContain('started 1\n');
    const pod = (await kubectl('get pods -l app=web -o jsonpath={.items[0].metadata.name}')).trim();
    await kubectl(`cp ${file('there', 'and back')} ${pod}:/tmp/there`);
    expect(await kubectl(`exec ${pod} -- cat /tmp/there`)).toBe('and back');
    const run = `run once --rm -i --quiet --restart=Never --image=${busyboxImageName} -- cat`;
    expect(await cluster.kubectl(run.split(' '), 'through and through\n')).toContain('through and through\n');
  });

  it('logs filters by bytes, lines and time', async () => {
    const logs = (flags: string) => kubectl(`logs deploy/web ${flags}`);
    expect(await logs('--limit-bytes=1')).toBe('s');
    expect(await logs('--tail=1 --timestamps')).toMatch(/^\d{4}-\d\d-\d\dT\S+Z started 1\n$/);
    expect(await logs('--since=24h')).toBe('started 1\n');
    expect(await logs(`--since-time=${new Date().toISOString()}`)).toBe('');
  });

  it('proxy listens on a random port and on a UNIX socket', async () => {
    const proxy = async (flag: string) => {
      const child = cluster.namespace.spawn(kubectlProgram, ['proxy', flag], cluster.env);
      const [said] = await once(child.stdout ?? child, 'data');
      return { child, at: String(said).replace('Starting to serve on ', '').trim() };
    };
    const open = await Promise.all([proxy('--port=0'), proxy(`--unix-socket=${join(cluster.home, 'proxy')}`)]);
    try {
      const [port, socket] = open;
      const pod = (await kubectl('get pods -l app=web -o jsonpath={.items[0].metadata.name}')).trim();
      const path = `/api/v1/namespaces/default/pods/${pod}:8080/proxy/index.html`;
      expect(await cluster.fetch(`http://${port.at}${path}`)).toBe('hi\n');
      const [answer] = await once(get({ socketPath: socket.at, path: '/api' }), 'response');
      expect(await json(answer)).toMatchObject({ kind: 'APIVersions', versions: ['v1'] });
    } finally {
      for (const { child } of open) child.kill();
    }
  });

  it('creates, describes, scales and exposes a ReplicationController, and patches its pods', async () => {
    const template = { metadata: { labels: { app: 'rc' } }, spec: web().spec.template.spec };
    await kubectl('create -f -', {
      apiVersion: 'v1',
      kind: 'ReplicationController',
      metadata: { name: 'rc', namespace: 'default' },
      spec: { replicas: 2, selector: { app: 'rc' }, template },
    });
    const ready = (replicas: number) =>
      kubectl(`wait --for=jsonpath={.status.readyReplicas}=${replicas} rc/rc --timeout=60s`);
    await ready(2);
    expect(await kubectl('describe rc rc')).toMatch(
      /^Name: +rc\nNamespace: +default\nSelector: +app=rc\n[\s\S]*Replicas: +2 current \/ 2 desired\nPods Status: +2 Running[\s\S]*SuccessfulCreate/,
    );
    const pods = await kubectl('describe pods -l app=rc');
    expect(pods).toMatch(
      /Node: +node-a\/[\s\S]*Status: +Running\nIP: +10\.244[\s\S]*Controlled By: +ReplicationController\/rc/,
    );
    expect(await kubectl('describe node node-a')).toMatch(/\n {2}Ready +True .*KubeletReady[\s\S]*\n {2}default +rc-/);
    expect(await kubectl('describe ns default')).toMatch(/Status: +Active\n\nNo resource quota.\n/);
    await kubectl('scale rc rc --replicas=1');
    await ready(1);
    await kubectl('expose rc rc --name=first --port=1234 --target-port=8080');
    await kubectl('expose svc first --name=second --port=2345 --target-port=8080');
    await eventually(async () =>
      expect(await kubectl('describe svc second')).toMatch(
        /Port: +<unset> +2345\/TCP\nTargetPort: +8080\/TCP\nEndpoints: +10\.244\.\d+\.\d+:8080\n/,
      ),
    );
    expect(await kubectl('exec rc/rc -- wget -qO- http://first:1234 http://second:2345')).toBe('hi\nhi\n');
    const pod = (await kubectl('get pods -l app=rc -o name')).trim().split('\n').at(-1);
    await kubectl(`patch ${pod} -p {"metadata":{"annotations":{"x":"y"}}}`);
    expect(await kubectl(`get ${pod} -o jsonpath={.metadata.annotations.x}`)).toBe('y');
    await kubectl('delete rc/rc svc/first svc/second --wait=false');
  });

  it('runs, labels, dry-run updates and replaces a pod', async () => {
    await kubectl(`run lone --restart=Never --image=${busyboxImageName} --labels=a=b -- sleep 1000`);
    const image = () => kubectl('get pod lone -o jsonpath={.spec.containers[0].image}');
    const other = 'docker.io/library/none:1';
    const patch = { spec: { containers: [{ name: 'lone', image: other }] } };
    const tried = 'patch pod lone --dry-run=server -o jsonpath={.spec.containers[0].image} -p';
    expect(await kubectl(tried, undefined, JSON.stringify(patch))).toBe(other);
    expect(await image()).toBe(busyboxImageName);
    await kubectl('label pod lone a=c --overwrite');
    expect(await kubectl('get pod lone -L a')).toMatch(/AGE +A\nlone .* c\n$/);
    await kubectl('label pod lone a-');
    expect(await kubectl('get pod lone -L a')).toMatch(/AGE +A\nlone .*\d+s +\n$/);
    // A status update of the starting pod would conflict with the replacement.
    await kubectl('wait --for=condition=Ready pod/lone');
    const pod = JSON.parse(await kubectl('get pod lone -o json'));
    pod.spec.containers[0].image = other;
    expect(await kubectl('replace -f -', pod)).toBe('pod/lone replaced\n');
    expect(await image()).toBe(other);
    await kubectl('delete pod lone --now');
  });

  it('debug adds an ephemeral container', async () => {
    const pod = (await kubectl('get pods -l app=web -o jsonpath={.items[0].metadata.name}')).trim();
    await kubectl(
      `debug ${pod} --image=${busyboxImageName} -c dbg --attach=false -- sh -c`,
      undefined,
      'echo looked around; sleep 100',
    );
    await eventually(async () => expect(await kubectl(`logs ${pod} -c dbg`)).toBe('looked around\n'));
  });

  it('auth whoami, auth can-i and create token', async () => {
    expect(await kubectl('auth whoami -o jsonpath={.status.userInfo.groups}')).toContain('system:masters');
    expect(await kubectl('auth can-i delete nodes')).toBe('yes\n');
    await kubectl('create role reader --verb=get,list --resource=pods,deployments.apps');
    await kubectl('create rolebinding reads --role=reader --user=jane');
    expect(await kubectl('auth can-i list pods --as=jane')).toBe('yes\n');
    const no = await cluster.tryKubectl('auth can-i delete pods --as=jane'.split(' '));
    expect(no).toMatchObject({ code: 1, stdout: 'no\n' });
    expect(await kubectl('auth can-i --list --as=jane')).toMatch(/deployments\.apps +\[\] +\[\] +\[get list\]/);
    expect(await kubectl('create token default')).toMatch(/^eyJ[\w.-]+\n?$/);
  });

  it('create subcommands', async () => {
    const cron = `create cronjob tick --image=${busyboxImageName} --schedule=0_0_1_1_*`
      .split(' ')
      .map((arg) => arg.replaceAll('_', ' '));
    await cluster.kubectl([...cron, '--', 'true']);
    await kubectl('create job now --from=cronjob/tick');
    await kubectl('wait --for=condition=Complete job/now --timeout=60s');
    await kubectl('create quota small --hard=secrets=1');
    await eventually(async () => expect(await kubectl('get quota small -o jsonpath={.status.used.secrets}')).toBe('0'));
    await kubectl('create secret generic first --from-literal=a=b');
    expect(await refused('create secret generic second --from-literal=a=b')).toContain('exceeded quota: small');
    await kubectl('delete quota small');
    for (const line of [
      'create ingress i --rule=a.b/x*=web:80',
      'create pdb p --selector=app=web --max-unavailable=1',
      'create priorityclass high --value=5',
      'create sa robot',
      'create clusterrole paths --verb=get --non-resource-url=/x',
      'create service nodeport np --tcp=80:8080',
    ]) {
      expect(await kubectl(line)).toMatch(/ created\n$/);
    }
  });

  it('nodes: cordon, taint, drain', async () => {
    expect(await kubectl('cordon node-a')).toBe('node/node-a cordoned\n');
    expect(await kubectl('get node node-a')).toContain('Ready,SchedulingDisabled');
    await kubectl('taint node node-a k=v:PreferNoSchedule');
    await kubectl('taint node node-a k-');
    await kubectl('delete pdb p');
    expect(await kubectl('drain node-a --ignore-daemonsets --delete-emptydir-data --force --timeout=60s')).toContain(
      'node/node-a drained\n',
    );
    expect(await kubectl('get pods -l app=web -o jsonpath={.items[*].status.phase}')).toBe('Pending Pending');
    expect(await kubectl('uncordon node-a')).toBe('node/node-a uncordoned\n');
    await kubectl('rollout status deploy/web --timeout=60s');
    expect(await kubectl('events --for deployment/web')).toContain('ScalingReplicaSet');
  });

  it('delete with orphan and foreground cascading', async () => {
    await kubectl('delete deploy web --cascade=orphan');
    expect(await kubectl('get rs -l app=web -o name')).toMatch(/^replicaset/);
    await kubectl('delete rs -l app=web --cascade=foreground --timeout=60s');
    expect(await kubectl('get pods -l app=web -o name')).toBe('');
    expect(await kubectl('delete cm nothing --ignore-not-found')).toBe('');
    expect(await refused('delete cm nothing')).toBe('Error from server (NotFound): configmaps "nothing" not found\n');
  });
}

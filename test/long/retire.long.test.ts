// `skiff node retire`, on machines in namespaces.

import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';
import { statefulSet } from '../support/hosts/workloads/stateful.ts';

const skip = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('etcd');
const patience = { withinMs: 90_000 };
const PKI = '/var/lib/skiff/pki';
const SERVING = '/var/lib/skiff/agent/pki/kubelet-server-current.pem';
const TOKEN_VOLUME = '/var/lib/skiff/agent/kubelet/pods/*/volumes/*projected/*';
const CODE = `curl -s -m 5 -o /dev/null -w '%{http_code}'`;

async function setUp(): Promise<{ lan: Lan; image: string }> {
  const [lan, image] = [await Lan.create(), await busyboxImage()];
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') for (const machine of lan.machines) console.log(machine.logs());
    rmSync(dirname(image), { recursive: true });
    await lan[Symbol.asyncDispose]();
  });
  return { lan, image };
}

/** Opens a watch, and returns whether it has ended. */
async function watch(from: Machine, server: Machine, credentials: string, path: string): Promise<() => boolean> {
  const curl = from.spawn(`exec curl -ksSfN ${credentials} 'https://${server.address}:6443/api/v1/${path}?watch=1'`);
  let output = '';
  curl.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await eventually(async () => expect(output).toContain('"ADDED"'), patience);
  return () => curl.exitCode !== null;
}

test.skipIf(skip)(
  'a retired agent gives up its pods and volumes, and stays out while its name is used again',
  async () => {
    const { lan, image } = await setUp();
    const [a, old] = [await lan.add('a'), await lan.add('pi')];
    await a.sh(`skiff up; skiff image load ${image}; kubectl cordon a`);
    const firstJoin = (await a.sh('skiff token create')).replace('skiff agent', 'skiff up');
    await old.sh(firstJoin);
    await old.sh(`skiff image load ${image}; cp /var/lib/skiff/agent/pki/kubelet-client-current.pem node.pem`);
    await a.sh(`echo '${statefulSet}' | kubectl apply -f -; kubectl rollout status sts/db --timeout=90s
    kubectl exec db-0 -- sh -c 'echo kept >/data/file'; kubectl uncordon a
    kubectl create pdb db --selector app=db --min-available 1`);
    const asNode = () => old.sh(`${CODE} -k --cert node.pem https://${a.address}:6443/api/v1/nodes/pi`);
    const hasEnded = await watch(old, a, '--cert node.pem', 'services');

    expect(await a.refusal('skiff node retire a')).toContain('a is this machine');
    const listing = await a.refusal('skiff node retire pi');
    expect(listing).toContain('the volume default/data-db-0 on pi');
    expect(await a.sh('kubectl get node pi')).not.toContain('SchedulingDisabled');
    const [command = ''] = /skiff node retire .*/.exec(listing) ?? [];
    expect(await a.refusal(`${command} --timeout 2s`)).toMatch(/default\/db-0: .*disruption budget/);
    expect([await asNode(), hasEnded()]).toEqual(['200', false]);

    await a.sh('kubectl delete pdb db');
    expect(await a.sh(command)).toMatch(/Revoked the join tokens.*pi is retired/s);
    expect(await asNode()).toBe('401');
    await eventually(async () => expect(hasEnded()).toBe(true));
    await eventually(async () => expect(await a.sh('kubectl exec db-0 -- cat /data/file')).toBe('kept'), patience);
    expect(await a.sh(command)).toContain('pi is retired');

    await a.sh(`skiff backup saved.tar.gz; skiff down; skiff restore saved.tar.gz; skiff up`);
    expect(await asNode()).toBe('401');
    expect(await a.sh('kubectl get nodes -o name')).toBe('node/a');
    expect((await old.attempt('skiff status')).stdout).toContain('it was retired');
    // With the revoked certificates still on its disk.
    await old.sh(`cp ${SERVING} serving.pem`);
    await old.join(a, 'agent');
    const kubelet = 'kubectl get --raw /api/v1/nodes/pi/proxy/healthz';
    await eventually(() => a.sh(kubelet), patience);
    await old.sh(`skiff down --force; cp serving.pem ${SERVING}; skiff up`);
    await eventually(
      async () => expect(await a.refusal(kubelet)).toContain('certificate of a retired machine'),
      patience,
    );
    await a.sh(command);

    await old.sh('skiff reset --yes');
    expect(await old.refusal(firstJoin)).toContain('token is invalid or expired');
    await old.join(a, 'agent');
    await a.sh('kubectl wait --for=condition=Ready node/pi --timeout=60s');
    expect(await asNode()).toBe('401');
    const lift = `${CODE} -k -X DELETE --cert /var/lib/skiff/agent/pki/kubelet-client-current.pem`;
    expect(await old.sh(`${lift} 'https://${a.address}:6443/skiff/credentials?node=pi'`)).toBe('403');
    await a.sh('skiff node readmit pi');
    expect(await asNode()).toBe('200');

    await old.powerOff();
    await a.sh('skiff node retire pi');
    expect(await a.sh('kubectl get nodes -o name')).toBe('node/a');
  },
  600_000,
);

test.skipIf(skip)(
  "a retired server's keys stop working on all servers, while a pod keeps its access",
  async () => {
    const { lan, image } = await setUp();
    const [a, b, gone, pi] = [await lan.add('a'), await lan.add('b'), await lan.add('gone'), await lan.add('pi')];
    await a.sh('skiff up --ha --secrets-encryption');
    await Promise.all([b.join(a, 'server'), pi.join(a, 'agent')]);
    await gone.join(a, 'server');
    await pi.sh(`skiff image load ${image}`);
    await a.sh(`kubectl create clusterrolebinding view --clusterrole view --serviceaccount default:default
    echo '{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
      "metadata": {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}}}' | kubectl create -f -
    kubectl run web --image=busybox:1.36 --overrides '{"spec": {"nodeName": "pi"}}' -- sleep 9999
    kubectl wait --for=condition=Ready pod/web --timeout=90s`);
    const legacyToken = () => a.sh('kubectl get secret legacy -o jsonpath={.data.token} | base64 -d');
    const bearer = (token: string) => `-H 'Authorization: Bearer ${token}'`;
    const credentials = [
      `--cert ${PKI}/admin.crt --key ${PKI}/admin.key`,
      `--cert ${PKI}/front-proxy-client.crt --key ${PKI}/front-proxy-client.key -H 'X-Remote-User: x' -H 'X-Remote-Group: system:masters'`,
      bearer(await a.sh('kubectl create token default')),
      bearer(await legacyToken()),
    ];
    const codes = (all: readonly string[]) =>
      Promise.all(
        [a, b].flatMap(({ address }) =>
          all.map((one) => gone.sh(`${CODE} -k ${one} https://${address}:6443/api/v1/pods`)),
        ),
      ).then((found) => [...new Set(found)]);
    expect(await codes(credentials)).toEqual(['200']);
    const watches = await Promise.all(credentials.map((one) => watch(gone, b, one, 'pods')));
    // As client-go does, it reads the CA once and the token once a minute.
    pi.spawn(`cp ${TOKEN_VOLUME}/ca.crt first-ca.crt
    while token=$(cat ${TOKEN_VOLUME}/token); do for i in $(seq 25); do
      ${CODE} --cacert first-ca.crt -H "Authorization: Bearer $token" https://${b.address}:6443/version >>codes || true
      echo >>codes; sleep 2
    done; done`);
    await eventually(async () => expect(await pi.sh('head -1 codes')).toBe('200'), patience);

    expect(await a.refusal('skiff node retire gone')).toContain('Confirm that with --yes');
    // Killed in the middle of the rotations.
    await a.sh(
      `skiff node retire gone --yes & until [ -e ${PKI}/ca-previous.crt ] || ! kill -0 $!; do sleep 0.1; done; kill -KILL $!`,
    );
    expect(await a.sh('skiff node retire gone --keep-previous-keys')).toContain('gone is still an administrator');
    expect(await codes(credentials)).toEqual(['200']);
    expect(await a.sh('skiff node retire gone --yes')).toContain('gone is retired');

    expect(await codes(credentials)).toEqual(['401']);
    await eventually(async () => expect(watches.map((hasEnded) => hasEnded())).toEqual([true, true, true, true]));
    expect(await codes([bearer(await legacyToken())])).toEqual(['200']);
    const keys = (machine: Machine) =>
      ['etcd-member/ca.key', 'pki/front-proxy-ca.key', 'pki/ca.key', 'pki/sa.key', 'pki/secrets-encryption.json'].map(
        (file) => readFileSync(join(machine.dataDir, file), 'utf8'),
      );
    expect(keys(b)).toEqual(keys(a));
    expect(keys(gone).filter((key) => keys(a).includes(key))).toEqual([]);
    expect((await a.sh('kubectl get --raw /openid/v1/jwks')).match(/"kid"/g)).toHaveLength(1);
    await eventually(() => a.sh('kubectl exec web -- true'), patience);
    expect(await a.sh('kubectl get pod web -o jsonpath={..restartCount}')).toBe('0');

    await gone.sh('skiff reset --yes --force');
    await gone.join(a, 'server');
    expect(keys(gone)).toEqual(keys(a));
    await eventually(() => gone.sh('kubectl get --raw /api/v1/nodes/gone/proxy/healthz'), patience);
    expect(await pi.sh('sort -u codes')).toBe('200');
  },
  900_000,
);

test.skipIf(skip)(
  'one of two servers is retired without a drain, and a node that is off is locked out',
  async () => {
    const { lan, image } = await setUp();
    const [a, b, pi] = [await lan.add('a'), await lan.add('b'), await lan.add('pi')];
    await a.sh('skiff up --ha');
    await Promise.all([b.join(a, 'server'), pi.join(a, 'agent')]);
    await b.sh(`skiff image load ${image}`);
    await a.sh(`kubectl run web --image=busybox:1.36 --overrides '{"spec": {"nodeName": "b"}}' -- sleep 9999
    kubectl wait --for=condition=Ready pod/web --timeout=90s; kubectl create pdb web --selector run=web --min-available 1`);
    await pi.sh('cp /var/lib/skiff/agent/pki/kubelet-client-current.pem node.pem; skiff down --force');
    await a.sh('kubectl wait --for=condition=Ready=Unknown node/pi --timeout=120s');
    const url = `https://${a.address}:6443/api/v1/nodes/pi`;
    const codes = async () => [
      await b.sh(`${CODE} -k --cert ${PKI}/admin.crt --key ${PKI}/admin.key ${url}`),
      await pi.sh(`${CODE} -k --cert node.pem ${url}`),
    ];

    // It gets past the change of etcd's members and leader at the first attempt.
    const retire = 'skiff node retire b --yes --no-drain --force';
    expect(await a.refusal(retire)).toMatch(/still an administrator.*node pi, which is not Ready/s);
    expect(await a.sh('kubectl get nodes,pods -o name')).toBe('node/a\nnode/pi');
    expect((await a.attempt('skiff status')).stdout).toContain('skiff node retire b');
    expect(await codes()).toEqual(['200', '200']);

    expect(await a.sh(`${retire} --lock-out-stale-nodes`)).toContain('b is retired');
    expect(await codes()).toEqual(['401', '401']);
    await a.sh('kubectl delete node pi');
    await pi.join(a, 'agent');
    await a.sh('kubectl wait --for=condition=Ready node/pi --timeout=60s');
    await eventually(() => a.sh('kubectl get --raw /api/v1/nodes/pi/proxy/healthz'), patience);
  },
  900_000,
);

test.skipIf(skip)(
  'a deleted node that still runs gets no certificate of a new CA, also from a restarted server',
  async () => {
    const { lan } = await setUp();
    const [a, pi] = [await lan.add('a'), await lan.add('pi')];
    await a.sh('skiff up');
    await pi.join(a, 'agent');
    await a.sh(`kubectl delete node pi; kubectl -n kube-system wait --for=create configmap/skiff-deleted-nodes
    kubectl -n kube-system delete secret --field-selector type=bootstrap.kubernetes.io/token
    kubectl wait --for=create node/pi --timeout=90s; skiff up --tls-san restarted.test; skiff certs rotate --ca`);
    await eventually(async () => expect(await a.sh('kubectl get events -A')).toContain('NodeDeleted'), patience);
    await a.sh('skiff certs rotate --ca --finish');
    const asNode = `${CODE} -k --cert /var/lib/skiff/agent/pki/kubelet-client-current.pem https://${a.address}:6443/api`;
    await eventually(async () => expect(await pi.sh(asNode)).toBe('401'), patience);
  },
  600_000,
);

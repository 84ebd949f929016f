import type { ChildProcess } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { kubectlProgram, whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { checkoutCommand, SkiffCluster } from '../support/hosts/skiff-cluster.ts';

// The network namespace needs what containers need.
const reason = whyNoContainers() ?? whyNoKubectl();

/**
 * Each test gets a request denied, applies the remedy from `skiff explain denied`, and checks that it then succeeds.
 */
describe.skipIf(reason !== undefined)('skiff explain denied', () => {
  let cluster: SkiffCluster;
  let server: ChildProcess | undefined;
  const refused = async (line: string, input?: object) => {
    const result = await cluster.tryKubectl(line.split(' '), input && JSON.stringify(input));
    expect(result.code).not.toBe(0);
  };
  const explained = async (...args: string[]) => {
    const { code, stdout, stderr } = await cluster.skiff('explain', 'denied', ...args);
    expect([code, stderr]).toEqual([0, '']);
    return stdout;
  };
  const follow = async (text: string) => {
    for (const [line] of text.matchAll(/^ +kubectl .*$/gm)) {
      const command = line.trim().replace(/(?<=^|&& )kubectl/g, kubectlProgram);
      // The command has to name its cluster.
      const env = { ...cluster.env, KUBECONFIG: '/dev/null' };
      const result = await cluster.namespace.run('/bin/sh', ['-c', command], { env });
      if (result.code !== 0) throw new Error(`${line}: ${result.stderr}`);
    }
  };

  beforeAll(async () => {
    cluster = await SkiffCluster.create('explain');
    cluster.env.KUBECONFIG = join(cluster.dataDir, 'admin.kubeconfig');
    const tokens = join(cluster.home, 'tokens.csv');
    writeFileSync(tokens, 'jane-token,jane,2\n');
    chmodSync(tokens, 0o600);
    const { dataDir, namespace, env } = cluster;
    const flags = ['--data-dir', dataDir, '--advertise-address', namespace.address, '--token-auth-file', tokens];
    server = namespace.spawn(checkoutCommand, ['server', ...flags], env);
    server.stdout?.resume();
    server.stderr?.resume();
    await eventually(() => cluster.kubectl('get --raw /readyz'), { withinMs: 60_000 });
    await cluster.kubectl('create namespace team');
  });

  afterAll(async () => {
    if (server && server.exitCode === null) {
      const ended = new Promise((resolve) => server?.once('close', resolve));
      server.kill();
      await ended;
    }
    await cluster?.remove();
  });

  it.each([
    'get pods --namespace=team --as=jane',
    'get deployments.apps web --namespace=team --as=jane --ignore-not-found',
    'get --raw /metrics --as=jane',
    'get nodes --as=system:serviceaccount:team:robot',
  ])('explains an RBAC denial: kubectl %s', async (line) => {
    await refused(line);
    const text = await explained();
    expect(text).toContain('Authorization failed');
    await follow(text);
    await eventually(() => cluster.kubectl(line), { withinMs: 10_000 });
  });

  it('explains denied impersonation', async () => {
    // The kubeconfig's credentials would take precedence over the token.
    const url = `https://127.0.0.1:6443`;
    const line = `--kubeconfig=/dev/null --server=${url} --insecure-skip-tls-verify --token=jane-token auth whoami --as=carl`;
    await refused(line);
    const text = await explained('--user', 'jane', '--show-risky');
    expect(text).toContain('The request tried to impersonate carl.');
    await follow(text);
    await eventually(() => cluster.kubectl(line), { withinMs: 10_000 });
  });

  it('grants the group that was refused, and no more', async () => {
    const line = `--kubeconfig=/dev/null --server=https://127.0.0.1:6443 --insecure-skip-tls-verify --token=jane-token auth whoami --as=carl --as-group=`;
    await refused(`${line}devs`);
    await follow(await explained('--user', 'jane', '--show-risky'));
    await eventually(() => cluster.kubectl(`${line}devs`), { withinMs: 10_000 });
    await refused(`${line}system:masters`);
  });

  it('explains failed authentication', async () => {
    await refused(
      '--kubeconfig=/dev/null --server=https://127.0.0.1:6443 --insecure-skip-tls-verify --token=x get pods',
    );
    expect(await explained()).toContain(
      'Authentication failed: the bearer token was not recognized by any authenticator.',
    );
  });

  it('explains an exceeded quota', async () => {
    await cluster.kubectl('create quota few --namespace=team --hard=count/secrets=0');
    await eventually(async () => {
      await refused('create secret generic one --namespace=team');
      expect(await explained()).toContain('count/secrets: 0 left of 0 (0 in use), 1 requested');
    });
    expect(await explained()).not.toContain('kubectl');
    await follow(await explained('--show-risky'));
    await eventually(() => cluster.kubectl('create secret generic one --namespace=team'), { withinMs: 10_000 });
  });

  it('explains a Pod Security violation', async () => {
    await cluster.kubectl('label namespace team pod-security.kubernetes.io/enforce=restricted');
    await refused('run web --image=web --namespace=team --dry-run=server');
    const text = await explained();
    expect(text).toContain('runAsNonRoot=true');
    expect(text).not.toContain('kubectl');
    await follow(await explained('--show-risky'));
    await cluster.kubectl('run web --image=web --namespace=team --dry-run=server');
  });

  it('explains a ValidatingAdmissionPolicy denial', async () => {
    const of = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'few-replicas' } };
    const expression = 'object.spec.replicas <= 5';
    const rule = { apiGroups: ['apps'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['deployments'] };
    await cluster.apply({
      ...of,
      kind: 'ValidatingAdmissionPolicy',
      spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression, message: 'five are enough' }] },
    });
    await cluster.apply({
      ...of,
      kind: 'ValidatingAdmissionPolicyBinding',
      spec: { policyName: 'few-replicas', validationActions: ['Deny'] },
    });
    const line = 'create deployment web --image=web --replicas=6 --namespace=team --dry-run=server';
    await eventually(() => refused(line), { withinMs: 10_000 });
    const text = await explained();
    expect(text).toContain('Denied by ValidatingAdmissionPolicy few-replicas (binding few-replicas): five are enough');
    expect(text).toContain(expression);
  });
});

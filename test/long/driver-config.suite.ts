import { beforeAll, expect, test } from 'vitest';
import { BASE_IMAGE, type EngineHost } from '../support/hosts/engine-host.ts';

export function driverConfigSuite(borrow: () => Promise<EngineHost>): void {
  let host: EngineHost;
  const maxPods = () => host.sh('kubectl get nodes -o jsonpath={..capacity.pods}');
  const containerStart = () => host.sh("docker inspect -f '{{.State.StartedAt}}' $(docker ps -q)");
  const whoIs = (token: string) =>
    host.sh(`server=$(kubectl config view --minify -o jsonpath={..server})
      kubectl --kubeconfig /dev/null -s "$server" --insecure-skip-tls-verify --token ${token} auth whoami 2>&1 || true`);

  beforeAll(async () => {
    host = await borrow();
    await host.sh(`mkdir ~/shared; skiff up --base-image ${BASE_IMAGE} --driver docker --mount ~/shared --max-pods 50`);
  }, 1_200_000);

  test('is shown, compared and applied without a restart of the container', async () => {
    const started = await containerStart();
    expect(await host.sh('skiff config view')).toMatch(/max-pods +machine +50/);
    await host.sh(`cd ~/shared; echo secret,alice,1 >tokens.csv
      echo '{"server-flag": {"token-auth-file": "tokens.csv"}}' >cluster.yaml`);
    expect(await host.sh('skiff config diff ~/shared/cluster.yaml')).toMatch(/max-pods +50 +the default/);
    expect([await maxPods(), await whoIs('secret')]).toEqual(['50', expect.stringContaining('Unauthorized')]);
    await host.sh('skiff config apply ~/shared/cluster.yaml');
    expect([await maxPods(), await whoIs('secret')]).toEqual(['110', expect.stringContaining('alice')]);
    expect(await containerStart()).toBe(started);
  });

  test('returns to a saved file', async () => {
    await host.sh('skiff config view -o yaml >~/saved.yaml');
    expect(await host.sh('skiff config diff ~/saved.yaml')).toContain('No setting changes.');
    await host.sh('skiff up --server-flag token-auth-file= --max-pods 60');
    expect([await maxPods(), await whoIs('secret')]).toEqual(['60', expect.stringContaining('Unauthorized')]);
    await host.sh('skiff config apply ~/saved.yaml');
    expect([await maxPods(), await whoIs('secret')]).toEqual(['110', expect.stringContaining('alice')]);
  });

  test('stays as it was after a setting with which the server does not start', async () => {
    await host.sh('echo nonsense >~/shared/audit.yaml');
    const flags = '--server-flag audit-policy-file=$HOME/shared/audit.yaml --server-flag audit-log-path=-';
    await expect(host.sh(`skiff up ${flags}`)).rejects.toThrow('audit');
    expect(await host.sh('skiff config view')).not.toContain('audit');
    expect(await whoIs('secret')).toContain('alice');
  });
}

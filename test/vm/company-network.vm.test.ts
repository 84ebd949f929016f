import { readFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import {
  BUILD,
  type CompanyNetwork,
  PROXY_PORT,
  PROXY_SECRET,
  SET_UP_BACKUPS,
  startCompanyNetwork,
} from '../support/hosts/programs/company-network.ts';
import { GuestCluster } from './guest-cluster.ts';

const cluster = GuestCluster.forTests();
let network: CompanyNetwork;
afterAll(() => network?.stop());

test('after a reboot, the units pull through the proxy and serve the first steps', async () => {
  const { guest } = cluster;
  network = await startCompanyNetwork((command) => guest.namespace.spawn('sh', ['-c', command]), '127.0.0.1');
  await guest.write('/run/company.crt', readFileSync(network.caFile));
  await cluster.sh(
    `HTTP_PROXY=${network.url} HTTPS_PROXY=${network.url} SSL_CERT_FILE=/run/company.crt skiff service install`,
  );
  await guest.reboot();
  await guest.forward(PROXY_PORT, '-R');
  await cluster.connect();
  for (const command of [
    'create deployment web --image=busybox:1.36 -- httpd -f -p 8080 -h /etc',
    'expose deployment web --port=8080',
    'create ingress web --rule=web.localhost/*=web:8080',
  ])
    await cluster.kubectl(...command.split(' '));
  expect(await cluster.sh('curl -fs --retry 100 --retry-delay 5 --retry-all-errors web.localhost/hostname')).toMatch(
    /^web-/,
  );
});

test('a build', async () => {
  await cluster.sh(BUILD);
  expect(network.log()).toMatch(/200 \d+ GET http:\/\/files.test\/greeting/);
});

test('a backup', async () => {
  await cluster.guest.write('/usr/local/bin/restic', readFileSync('/usr/bin/restic'));
  await cluster.sh(`chmod +x /usr/local/bin/restic; ${SET_UP_BACKUPS}`);
  expect(network.log()).toMatch(/200 \d+ PUT https:\/\/storage.test:9000\/backups\/site\/cluster\/snapshots/);
});

test('the units and the journal do not have the password', async () => {
  expect(await cluster.sh('systemctl show skiff-server skiff-agent; journalctl')).not.toContain(PROXY_SECRET);
});

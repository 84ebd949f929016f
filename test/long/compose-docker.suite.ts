// What Compose files expect of Docker's networks and containers, on two nodes.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busybox, composeHelpers } from '../support/hosts/workloads/compose-projects.ts';

let cluster: SkiffCluster;
const { skiff, project, exec } = composeHelpers(() => cluster);
const idle = { image: busybox, command: 'sleep 9999', restart: 'always', stop_grace_period: '1s' };
const on = (node: string) => ({ placement: { constraints: [`node.hostname == ${node}`] } });
const podFields = async (namespace: string, path: string, selector = '') =>
  (await cluster.kubectl(['get', 'pods', '-n', namespace, '-l', selector, '-o', `jsonpath={.items[*]${path}}`]))
    .split(' ')
    .toSorted();

export function composeDockerSuite(borrow: BorrowCluster): void {
  beforeAll(async () => {
    cluster = await borrow();
  });

  test('an address from 127.0.0.11 follows its service to another node, on undeclared ports, within its network', async () => {
    // httpd takes only an address.
    const ownAddress = "$$(ping -c1 api | awk -F '[()]' 'NR == 1 { print $$2 }')";
    const serve = (text: string) => `echo ${text} >/tmp/index.html; exec httpd -f -p ${ownAddress}:8000 -h /tmp`;
    const version = (text: string, node: string) =>
      project('net', {
        services: {
          api: {
            ...idle,
            command: ['sh', '-c', serve(text)],
            networks: { default: { aliases: ['my_api'] } },
            deploy: on(node),
          },
          client: { ...idle, deploy: on('node-a') },
          many: { ...idle, scale: 2 },
          stranger: { ...idle, networks: ['other'] },
        },
        networks: { other: {} },
      });
    const resolve = async (name: string) =>
      (await exec('net', 'client', `nslookup -type=a ${name}. 127.0.0.11`))
        .match(/(?<=^Address: )[\d.]+$/gm)
        ?.toSorted() ?? [];
    await skiff(...version('one', 'node-a'), 'up', '--strict');
    const [address] = await eventually(() => resolve('api'));
    const answers = (text: string) =>
      eventually(async () =>
        expect(await exec('net', 'client', `timeout 5 wget -qO- http://${address}:8000/`)).toBe(text),
      );
    await answers('one\n');
    expect(await resolve('my_api')).toEqual([address]);
    const replicas = await podFields('net', '.status.podIP', 'compose.skiff.dev/service=many');
    await eventually(async () => expect(await resolve('many')).toEqual(replicas));
    const query = String.raw`\0\25\0\1\1\0\0\1\0\0\0\0\0\0\3api\0\0\1\0\1`;
    const overTcp = await exec(
      'net',
      'client',
      `(printf '${query}'; sleep 1) | timeout 5 nc 127.0.0.11 53 | tail -c4 | od -An -tu1`,
    );
    expect(overTcp.trim().split(/\s+/).join('.')).toBe(address);
    expect(
      await podFields('net', '.status.containerStatuses[0].restartCount', 'compose.skiff.dev/service=api'),
    ).toEqual(['0']);
    // syslogd keeps its UDP socket, and the receiver's kernel counts datagrams for a closed port.
    await exec('net', 'client', `syslogd -R ${address}:5514 >/dev/null 2>&1`);
    const receivesUdp = () =>
      eventually(async () => {
        await exec('net', 'client', 'logger hello');
        expect(await exec('net', 'api', 'grep "^Udp: [0-9]" /proc/net/snmp')).toMatch(/^Udp: \d+ [1-9]/);
      });
    await receivesUdp();

    await skiff(...version('two', 'node-a-2'), 'up');
    await answers('two\n');
    await receivesUdp();
    expect(await exec('net', 'client', `ping -c1 -W5 ${address}`)).toContain('1 packets received');
    expect(await exec('net', 'api', 'timeout 5 wget -qO- http://my_api:8000/')).toBe('two\n');
    expect(await exec('net', 'stranger', `timeout 3 wget -qO- http://${address}:8000/ || echo isolated`)).toBe(
      'isolated\n',
    );
    await skiff(...version('two', 'node-a-2'), 'down');
  });

  test('ulimits, pids_limit, stop_signal and host names reach the container', async () => {
    const out = join(cluster.home, 'out');
    const compose = project('options', {
      services: {
        mail: {
          ...idle,
          command: ['sh', '-c', 'trap "echo INT >/out/signal; exit" INT; while sleep 0.2; do :; done'],
          stop_grace_period: '30s',
          stop_signal: 'SIGINT',
          ulimits: { nofile: { soft: 1000, hard: 2000 } },
          pids_limit: 50,
          hostname: 'mail.example.com',
          extra_hosts: ['old_db:192.0.2.9'],
          dns_search: '',
          volumes: [`${out}:/out`],
        },
      },
    });
    await skiff(...compose, 'up', '--strict');
    const script =
      'grep "open files" /proc/1/limits; ulimit -Hn; cat /sys/fs/cgroup/pids/pids.max || cat /sys/fs/cgroup/pids.max; hostname; grep old_db /etc/hosts';
    expect((await exec('options', 'mail', script)).replace(/\s+/g, ' ')).toBe(
      'Max open files 1000 2000 files 2000 50 mail.example.com 192.0.2.9 old_db ',
    );
    await skiff(...compose, 'down');
    expect(readFileSync(join(out, 'signal'), 'utf8')).toBe('INT\n');
  });

  test('services that are connected through volumes start on the node that one of them needs', async () => {
    const compose = project('shared', {
      services: {
        a: { ...idle, volumes: ['a:/a'] },
        b: { ...idle, volumes: ['/anonymous'] },
        backup: { ...idle, volumes: ['a:/a'], volumes_from: ['b'], depends_on: ['a'], deploy: on('node-a-2') },
      },
      volumes: { a: {} },
    });
    await skiff(...compose, 'up', '--strict');
    expect(await podFields('shared', '.spec.nodeName')).toEqual(['node-a-2', 'node-a-2', 'node-a-2']);
    await skiff(...compose, 'down', '--volumes');
  });
}

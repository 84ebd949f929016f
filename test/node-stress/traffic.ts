import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestNode } from '../node-faults/test-node.ts';
import type { Outcome } from './client.ts';
import type { PodMonitor } from './pod-monitor.ts';
import type { Report } from './report.ts';
import { CLIENT_MARKER, NODE_PORT } from './workloads.ts';

/** Requests to the Service: to its cluster IP from the host and from a pod, and to its node port. */
export function startTraffic(node: TestNode, clusterIP: string, intervalMs: number, pods: PodMonitor, report: Report) {
  const { namespace } = node.cluster;
  const host = `/run/netns/${namespace.name}`;
  const clients = [
    { name: 'host to cluster IP', netns: host, url: `http://${clusterIP}/` },
    { name: 'pod to cluster IP', netns: `/proc/${clientPid(node)}/ns/net`, url: `http://${clusterIP}/` },
    { name: 'host to node port', netns: host, url: `http://${namespace.address}:${NODE_PORT}/` },
  ];
  const counts = { requests: 0, failed: 0, slowestMs: 0 };
  async function explain(client: string, { startedAt, tookMs, sourcePort, error }: Outcome): Promise<void> {
    const endpoints = pods.describe('web');
    const filter = ['-L', '-p', 'tcp', '--orig-port-src', String(sourcePort)];
    const entry = sourcePort === undefined ? '' : (await namespace.run('conntrack', filter)).stdout.trim();
    const sent = `sent ${new Date(startedAt).toISOString()}, ${tookMs} ms`;
    report.fail('request', `${client}: ${error} (${sent}); conntrack: ${entry || 'none'}; pods: ${endpoints}`);
  }
  const explanations: Promise<void>[] = [];
  const stops = clients.map(({ name, netns, url }) => {
    const args = [`--net=${netns}`, process.execPath, join(import.meta.dirname, 'client.ts'), url, String(intervalMs)];
    const child = spawn('nsenter', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    const closed = once(child, 'close');
    createInterface(child.stdout).on('line', (line) => {
      const outcome: Outcome = JSON.parse(line);
      counts.requests++;
      if (outcome.error === undefined) counts.slowestMs = Math.max(counts.slowestMs, outcome.tookMs);
      else {
        counts.failed++;
        explanations.push(explain(name, outcome));
      }
    });
    return async () => {
      child.stdin.end();
      const [code] = await closed;
      if (code !== 0) report.fail('harness', `the client "${name}" exited with ${code}`);
    };
  });
  return {
    counts,
    async stop(): Promise<void> {
      await Promise.all(stops.map((stop) => stop()));
      await Promise.all(explanations);
    },
  };
}

function clientPid({ paths }: TestNode): string {
  const read = (pid: string, file: string) => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, 'utf8');
    } catch {
      return '';
    }
  };
  const pid = readdirSync('/proc').find(
    (pid) => read(pid, 'cmdline').includes(CLIENT_MARKER) && read(pid, 'cgroup').includes(paths.instance),
  );
  if (!pid) throw new Error('the client pod has no process');
  return pid;
}

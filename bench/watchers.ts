/**
 * Runs the benchmark's watches in a separate process, so that reading them does not slow the writers. Opens the
 * watches, reports "ready", and reports "done" with the time once they have received the expected total of events.
 */
import { Client } from './load.ts';

const [url = '', path = '', watchers = '0', events = '0'] = process.argv.slice(2);
const NEWLINE = 10;
const CONNECTIONS = 4;
const RECENT_CHUNKS = 16;
let left = Number(events);

function count(chunk: Buffer): void {
  for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1)) left--;
  if (left > 0) return;
  process.send?.({ done: Date.now() });
}

/** kube-apiserver ends a watch whose buffer is full. Like client-go, this resumes after the last event. */
function watch(client: Client, from = ''): Promise<void> {
  const recent: Buffer[] = [];
  const onData = (chunk: Buffer) => {
    if (recent.push(chunk) > RECENT_CHUNKS) recent.shift();
    count(chunk);
  };
  return client.follow(path + from, onData, () => {
    const last = [
      ...Buffer.concat(recent)
        .toString()
        .matchAll(/"resourceVersion":"(\d+)"/g),
    ].at(-1)?.[1];
    console.error(`resuming a watch of ${url}`);
    void watch(client, last ? `&resourceVersion=${last}` : from);
  });
}

const clients = Array.from({ length: CONNECTIONS }, () => new Client(url));
await Promise.all(
  Array.from({ length: Number(watchers) }, (_, i) => clients[i % CONNECTIONS] ?? [])
    .flat()
    .map((client) => watch(client)),
);
process.send?.({ ready: true });
process.once('disconnect', () => process.exit());

// client.ts URL INTERVAL_MS: requests URL over new connections until standard input ends. Prints an Outcome a line.
import { createSocket } from 'node:dgram';
import { get } from 'node:http';

export interface Outcome {
  readonly startedAt: number;
  readonly tookMs: number;
  readonly sourcePort: number | undefined;
  readonly error: string | undefined;
}

const TIMEOUT_MS = 5000;
const [url = '', intervalMs] = process.argv.slice(2);

/** Nothing listens there, but the datagram leaves a conntrack entry that the proxy must delete after a rollout. */
function sendDatagram(): void {
  const socket = createSocket('udp4').on('error', () => {});
  socket.send('', 80, new URL(url).hostname, () => socket.close());
}

function request(): void {
  if (new URL(url).port === '') sendDatagram();
  const startedAt = Date.now();
  let sourcePort: number | undefined;
  let phase = 'connect';
  let done = false;
  const finish = (error?: string) => {
    if (done) return;
    done = true;
    clearTimeout(timer);
    sourcePort ??= sent.socket?.localPort;
    const outcome: Outcome = { startedAt, tookMs: Date.now() - startedAt, sourcePort, error };
    console.log(JSON.stringify(outcome));
    sent.destroy();
  };
  const fail = (error: Error) => finish(`${phase}: ${error.message}`);
  const sent = get(url, { agent: false }, (response) => {
    response.on('error', fail).resume();
    response.on('end', () => finish(response.statusCode === 200 ? undefined : `status ${response.statusCode}`));
  });
  sent.on('error', fail).on('socket', (socket) =>
    socket.on('connect', () => {
      phase = 'response';
      sourcePort = socket.localPort;
    }),
  );
  // Counted in steps, so that a stall of this process is not blamed on the cluster.
  let steps = 10;
  const timer = setInterval(() => --steps === 0 && fail(new Error('timeout')), TIMEOUT_MS / steps);
}

// The harness has been interrupted.
process.stdout.on('error', () => process.exit(1));
const ticker = setInterval(request, Number(intervalMs));
process.stdin.on('end', () => clearInterval(ticker)).resume();

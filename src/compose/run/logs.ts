import { pods } from '../../api/core/v1.gen.ts';
import { unlessNotFound } from '../../api/machinery/errors.ts';
import type { ClientConfig } from '../../client/http/config.ts';
import { ConnectionPool } from '../../client/http/connection-pool.ts';
import { query, resourcePath } from '../../client/http/paths.ts';
import { Transport } from '../../client/http/transport.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { objectName } from '../convert/manifest.ts';
import type { Session } from './inventory.ts';
import { type Instance, selectInstances } from './ps.ts';

/** Longer lines are split. */
const MAX_LINE_BYTES = 64 * 1024;
const NEW_CONTAINERS_MS = 1000;
const NEWLINE = Buffer.from('\n');

export interface LogOptions {
  readonly services: readonly string[];
  readonly follow: boolean;
  readonly timestamps: boolean;
  readonly tail?: number;
  /** Resolves once the bytes are written. */
  readonly write: (bytes: Buffer) => Promise<void>;
  /** Stops following the logs. */
  readonly signal: AbortSignal;
}

/** Prints the containers' logs, each line after its service's name. When following, later containers are included. */
export async function printLogs(
  session: Omit<Session, 'deadline'>,
  config: ClientConfig,
  options: LogOptions,
): Promise<void> {
  const { clock, project, report } = session;
  const { services, follow, timestamps, signal } = options;
  const pool = new ConnectionPool(config, clock);
  const transport = new Transport(pool, config, clock);
  const print = async ({ pod, container }: Instance, prefix: string, tailLines: number | undefined) => {
    const parameters = query({ container: container.name, follow, timestamps, tailLines });
    const path = resourcePath(pods, objectName(project), pod.metadata.name, 'log') + parameters;
    const stream = await transport
      .open({ method: 'GET', path, userAgent: 'skiff', accept: '*/*', signal })
      .catch(unlessNotFound);
    if (stream) for await (const lines of prefixLines(stream, prefix)) await options.write(lines);
  };
  try {
    let current = await selectInstances(session, services);
    const missing = services.find((name) => !current.some(({ container }) => container.name === objectName(name)));
    if (missing !== undefined || current.length === 0)
      throw new Error(`${missing ?? 'the project'} has no containers: see "skiff compose ps -p ${project}"`);
    for (let seen = new Set<string>(), tail = options.tail; !signal.aborted; tail = undefined) {
      const named = prefixes(current);
      for (const [instance, prefix] of named) {
        const id = containerOf(instance);
        if (id === undefined || seen.has(id)) continue;
        const printed = print(instance, prefix, tail);
        if (follow) printed.catch((error: unknown) => signal.aborted || report(`${prefix}${messageOf(error)}`));
        else await printed;
      }
      if (!follow) return;
      seen = new Set(current.flatMap((instance) => containerOf(instance) ?? []));
      await clock.sleep(NEW_CONTAINERS_MS, signal);
      current = await selectInstances(session, services);
    }
  } finally {
    pool.close();
  }
}

/** The container whose log the pod serves now. */
function containerOf({ status }: Instance): string | undefined {
  const { state, lastState, containerID } = status ?? {};
  return state?.waiting ? lastState?.terminated?.containerID : containerID;
}

/** Replicas are told apart by the end of their pod's name. */
function prefixes(all: readonly Instance[]): [Instance, string][] {
  const names = [...Map.groupBy(all, ({ service }) => service)].flatMap(([service, own]) =>
    own.map((instance) => ({
      instance,
      name: own.length > 1 ? `${service}-${instance.pod.metadata.name.slice(-5)}` : service,
    })),
  );
  const width = Math.max(...names.map(({ name }) => name.length));
  return names.map(({ instance, name }) => [instance, `${name.padEnd(width)} | `]);
}

/** Yields whole lines only, so that the lines of several containers do not mix. */
export async function* prefixLines(
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  prefix: string,
): AsyncGenerator<Buffer> {
  const head = Buffer.from(prefix);
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    const parts: Buffer[] = [];
    for (let end = rest.indexOf(NEWLINE); end >= 0 || rest.length > MAX_LINE_BYTES; end = rest.indexOf(NEWLINE)) {
      parts.push(head, rest.subarray(0, end < 0 ? MAX_LINE_BYTES : end), NEWLINE);
      rest = rest.subarray(end < 0 ? MAX_LINE_BYTES : end + 1);
    }
    if (parts.length > 0) yield Buffer.concat(parts);
  }
  if (rest.length > 0) yield Buffer.concat([head, rest, NEWLINE]);
}

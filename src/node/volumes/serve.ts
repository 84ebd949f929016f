// The agent's side of /volumes/OPERATION/NAME. The kubelet has authorized the request.
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { basename, dirname, join, normalize } from 'node:path';
import type { Duplex } from 'node:stream';
import { WebSocketServer } from 'ws';
import type { JsonObject } from '../../kube/schema/json/json.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { poll } from '../../lib/async/poll.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import { readCaptured, readListIn } from './capture/capture.ts';
import { addChanges } from './capture/changes.ts';
import { serveCapture } from './capture/serve.ts';
import { findImage } from './images/image.ts';
import { growImage } from './images/requests.ts';
import { isGeneratedName, type VolumeDirectory } from './images/volume-directory.ts';
import { Channel, HEARTBEAT_MS, socketOptions } from './transfer/channel.ts';
import { inspectVolume, listVolumes } from './transfer/inspect.ts';
import {
  digestVolume,
  exportVolume,
  importVolume,
  installStaged,
  omittedFrom,
  requireUnused,
  rollbackLabel,
  userOf,
} from './transfer/volume-data.ts';

const MAX_SESSIONS = 8;
let sessions = 0;

export interface VolumeServerContext {
  readonly volumes: VolumeDirectory;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called after data was added or removed. */
  readonly onChange?: () => void;
}

export async function serveVolume(
  context: VolumeServerContext,
  { request, socket, head, signal }: { request: IncomingMessage; socket: Duplex; head: Buffer; signal: AbortSignal },
): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '', 'https://kubelet');
  const [, , operation = '', name = ''] = pathname.split('/');
  const ended = new AbortController();
  const end = () => socket.destroy();
  signal.addEventListener('abort', end, { signal: ended.signal });
  socket.once('close', () => ended.abort());
  const channel = await new Promise<Channel | undefined>((resolve) => {
    socket.once('close', () => resolve(undefined));
    const server = new WebSocketServer({ ...socketOptions, noServer: true });
    server.handleUpgrade(request, socket, head, (webSocket) => resolve(new Channel(webSocket)));
  });
  if (!channel) return;
  // A lost connection ends the operation through `ended`.
  const say = (control: Parameters<Channel['send']>[0]) => channel.send(control).catch(end);
  const heartbeat = poll(context.clock, HEARTBEAT_MS, () => socket.writableLength === 0 && void say({}));
  try {
    if (++sessions > MAX_SESSIONS) throw new Error(`the node is busy with ${MAX_SESSIONS} other transfers`);
    const call = { ...context, name, channel, query: searchParams, signal: ended.signal };
    await say({ result: await perform(operation, call) });
  } catch (error) {
    await say({ error: messageOf(error) });
  } finally {
    sessions--;
    heartbeat.stop();
    await channel.close();
  }
}

interface Call extends VolumeServerContext {
  readonly name: string;
  readonly channel: Channel;
  readonly query: URLSearchParams;
  readonly signal: AbortSignal;
}

const workspaceOf = ({ volumes, query }: Call): string => volumes.workspace(query.get('workspace') ?? '');

/** The volume itself, or one that was set aside. */
function keptPath({ volumes, name, query }: Call): string {
  const path = normalize(query.get('kept') ?? '');
  const isKept = dirname(dirname(path)) === join(volumes.path, '.rollback') && isGeneratedName(basename(path));
  if (!isKept && path !== volumes.pathOf(name)) throw new Error(`it no longer has ${path} among its volumes`);
  return path;
}

async function perform(operation: string, call: Call): Promise<JsonObject> {
  const { volumes, name, channel, query, signal, log } = call;
  const exists = volumes.has(name);
  const label = rollbackLabel(call.clock.now());
  switch (operation) {
    case 'list':
      return { names: await listVolumes(volumes) };
    case 'stat':
      if (query.has('id')) return { ...(await inspectVolume(volumes, name, query.get('id') ?? '')) };
      return { exists, user: await userOf(volumes, name) };
    case 'mark':
      return { exists, mark: await leaveMark(volumes, name) };
    case 'shares':
      return { shares: seesMark(call) };
    case 'digest':
      return { digest: await digestVolume(volumes, name, signal) };
    case 'export': {
      const captured = query.get('captured');
      if (captured) {
        await channel.sendData(readCaptured({ ...call, workspace: volumes.workspace(captured) }, name));
        return {};
      }
      const warnings: string[] = [];
      const live = query.get('live');
      const readList = live ? readListIn(volumes.workspace(live), name) : undefined;
      await channel.sendData(exportVolume(volumes, name, (text) => warnings.push(text), signal, readList));
      for (const warning of warnings) await channel.send({ warning });
      return { omitted: await omittedFrom(volumes, name, signal) };
    }
    case 'import': {
      const digest = query.get('digest') ?? undefined;
      const workspace = query.has('workspace') ? workspaceOf(call) : undefined;
      const kept = await importVolume(volumes, name, channel.data(), { digest, label, workspace, signal });
      log.info({ volume: name, kept }, 'imported a volume');
      call.onChange?.();
      return { kept };
    }
    case 'add-changes': {
      const source = basename(volumes.pathOf(query.get('source') ?? ''));
      await addChanges(volumes, join(workspaceOf(call), name), source, channel.data());
      return {};
    }
    case 'grow': {
      const [image, bytes] = [
        await findImage(volumes, name, join(workspaceOf(call), name)),
        Number(query.get('bytes')),
      ];
      if (!image || !Number.isSafeInteger(bytes)) throw new Error('the request lacks a staged image or a size');
      await growImage(volumes, image, bytes);
      return {};
    }
    case 'workspace':
      return volumes.withScratch(async (dir) => {
        await channel.send(Buffer.from(basename(dir)));
        // The command sends nothing, so this waits for the connection to end.
        await channel.next();
        return {};
      });
    case 'switch': {
      const staged = join(workspaceOf(call), basename(volumes.pathOf(query.get('staged') ?? '')));
      return { kept: await installStaged(volumes, name, staged, { label, signal }).finally(call.onChange) };
    }
    case 'bring-back':
      return { kept: await installStaged(volumes, name, keptPath(call), { label, signal }).finally(call.onChange) };
    case 'begin-capture':
    case 'finish-capture':
      return serveCapture(operation, call, await channel.request());
    case 'backup':
    case 'restore': {
      const { serveRestic } = await import('./restic/serve.ts');
      return serveRestic(operation, { ...call, label }).finally(call.onChange);
    }
    case 'remove':
      await volumes.lock.run(name, async () => {
        if (seesMark(call)) return;
        await requireUnused(volumes, name);
        await volumes.remove(name);
        log.info({ volume: name }, 'deleted a volume that was moved to another node');
      });
      call.onChange?.();
      return {};
    default:
      throw new Error(`unknown operation ${JSON.stringify(operation)}; upgrade Skiff on this node`);
  }
}

/**
 * Two nodes may have the same directory: those of one machine do, and so do machines with shared storage. The other
 * node then sees this file, and knows that it has no copy of its own to delete.
 */
async function leaveMark(volumes: VolumeDirectory, name: string): Promise<string> {
  const dir = await volumes.makeWorkDirectory('marks');
  const mark = randomUUID();
  await writeFile(join(dir, `${name}.${mark}`), '');
  // Those of this volume stay, because another command may still rely on them.
  for (const file of await readdir(dir)) {
    const [other = ''] = file.split('.');
    if (other !== name && !existsSync(join(volumes.path, other))) await rm(join(dir, file), { force: true });
  }
  return mark;
}

function seesMark({ volumes, name, query }: Call): boolean {
  const mark = query.get('mark') ?? '';
  if (!/^[0-9a-f-]{36}$/.test(mark)) throw new Error("the request lacks the other node's mark");
  return existsSync(volumes.workPath('marks', `${name}.${mark}`));
}

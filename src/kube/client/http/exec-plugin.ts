import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import * as v from 'valibot';
import type { Clock } from '../../../lib/async/clock.ts';
import { readBody } from '../../../lib/async/read-body.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { openOutputPipe } from '../../../lib/process/output-pipe.ts';
import { anyMapping, listOf } from '../../../lib/validate.ts';
import { isJsonObject } from '../../schema/json/json.ts';
import type { KubeconfigSection } from './kubeconfig.ts';

const TIMEOUT_MS = 60_000;
const MAX_OUTPUT_BYTES = 1024 * 1024;
/** For tokens without an expiration time. */
const DEFAULT_LIFETIME_MS = 5 * 60_000;
/** A token must outlast the request that carries it. */
const EXPIRY_MARGIN_MS = 10_000;

interface Credential {
  readonly token: string;
  readonly expires: number;
}

/**
 * The bearer tokens of a user's `exec` credential plugin, cached until they expire. The plugin gets no terminal.
 * https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins
 */
export function execPluginTokens(user: KubeconfigSection, clock: Clock): () => Promise<string> {
  const run = readPlugin(user);
  let cached: Credential | undefined;
  let pending: Promise<Credential> | undefined;
  return async () => {
    if (!cached || clock.now() >= cached.expires - EXPIRY_MARGIN_MS) {
      pending ??= run()
        .then((output) => readCredential(user, output, clock.now()))
        .finally(() => {
          pending = undefined;
        });
      cached = await pending;
    }
    return cached.token;
  };
}

function readPlugin({ document, title, fields: { exec } }: KubeconfigSection): () => Promise<string> {
  const invalid = (problem: string) => document.error(`${title}: exec ${problem}`);
  if (!isJsonObject(exec)) throw invalid('must be a mapping');
  const [command, apiVersion] = [document.string(exec, 'command'), document.string(exec, 'apiVersion')];
  if (!command || !apiVersion) throw invalid('needs a command and an apiVersion');
  if (exec.interactiveMode === 'Always') throw invalid('plugins that need a terminal are not supported');
  const { args, env: variables } = document.field(
    { exec },
    'exec',
    v.object({ args: listOf(v.string()), env: listOf(anyMapping) }),
  );
  return async () => {
    const env = { ...process.env };
    for (const variable of variables) env[String(variable.name)] = document.string(variable, 'value') ?? '';
    env.KUBERNETES_EXEC_INFO = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec: { interactive: false } });
    try {
      return await outputOf(document.command(command), args, env);
    } catch (error) {
      // The error of spawn lists the arguments, which may hold secrets.
      const hint = document.string(exec, 'installHint') ?? 'Install it, or correct the kubeconfig.';
      throw invalid(
        `plugin ${command} ${isErrno(error, 'ENOENT') ? `was not found. ${hint}` : 'failed: see its output'}`,
      );
    }
  };
}

/** No stream is one of Node's sockets, which a script cannot open as /dev/stdin, /dev/stdout or /dev/stderr. */
async function outputOf(program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  const pipe = await openOutputPipe();
  let child: ChildProcess | undefined;
  try {
    try {
      child = spawn(program, args, { env, stdio: ['ignore', pipe?.writeFd ?? 'pipe', 'inherit'] });
    } finally {
      if (pipe) closeSync(pipe.writeFd);
    }
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const stdout = pipe?.reader ?? child.stdout;
    const [[code], output] = await Promise.all([
      once(child, 'exit', { signal }),
      stdout ? readBody(addAbortSignal(signal, stdout), MAX_OUTPUT_BYTES) : '',
    ]);
    if (code !== 0) throw new Error(`exit code ${code}`);
    return String(output);
  } finally {
    if (child?.pid) child.kill();
    (pipe?.reader ?? child?.stdout)?.destroy();
  }
}

function readCredential({ document, title }: KubeconfigSection, output: string, now: number): Credential {
  let parsed: unknown;
  try {
    parsed = jsonParse(output);
  } catch {
    // The SyntaxError would quote the output. Reported below.
  }
  const { token, expirationTimestamp } = isJsonObject(parsed) && isJsonObject(parsed.status) ? parsed.status : {};
  if (typeof token !== 'string' || token === '') {
    throw document.error(`${title}: exec plugin printed no status.token (client certificates are not supported)`);
  }
  return { token, expires: Date.parse(String(expirationTimestamp)) || now + DEFAULT_LIFETIME_MS };
}

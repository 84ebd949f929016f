import { execFile } from 'node:child_process';
import { isJsonObject, type JsonObject } from '../../schema/json.ts';
import { jsonParse } from '../../utils/json-parse.ts';
import { milliseconds } from '../config/setting.ts';
import type { Provider } from './config.ts';

export interface PluginRequest {
  readonly image: string;
  readonly serviceAccountToken?: string;
  readonly serviceAccountAnnotations?: Readonly<Record<string, string>>;
}

export const CACHE_KEY_TYPES = ['Image', 'Registry', 'Global'] as const;

export interface PluginResponse {
  readonly cacheKeyType: (typeof CACHE_KEY_TYPES)[number];
  readonly cacheMs: number;
  /** User name and password by registry pattern. */
  readonly auth: JsonObject;
}

const TIMEOUT_MS = 60_000;
const MAX_OUTPUT_BYTES = 1024 * 1024;
const MAX_STDERR_CHARACTERS = 1024;

/** Runs a plugin. Errors never quote its standard output, which holds the credentials. */
export async function runPlugin(
  provider: Provider,
  request: PluginRequest,
  signal: AbortSignal,
): Promise<PluginResponse> {
  const { program, args = [], env = [], apiVersion } = provider;
  const output = await new Promise<string>((resolve, reject) => {
    const options = {
      env: { ...process.env, ...Object.fromEntries(env.map(({ name, value }) => [name, value])) },
      timeout: TIMEOUT_MS,
      killSignal: 'SIGKILL',
      maxBuffer: MAX_OUTPUT_BYTES,
      signal,
    } as const;
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (!error) return resolve(stdout);
      const why =
        error.code == null && error.killed
          ? `no answer within ${TIMEOUT_MS / 1000} s`
          : `ended with ${error.code ?? error.signal}`;
      reject(new Error(`${why}: ${stderr.trim().slice(0, MAX_STDERR_CHARACTERS)}`));
    });
    // A plugin that does not read its input is judged by its output.
    child.stdin
      ?.on('error', () => {})
      .end(JSON.stringify({ apiVersion, kind: 'CredentialProviderRequest', ...request }));
  });
  return parseResponse(output, provider);
}

function parseResponse(output: string, { apiVersion, defaultCacheDuration }: Provider): PluginResponse {
  let response: unknown;
  try {
    response = jsonParse(output);
  } catch {
    throw new Error('the output is not JSON');
  }
  if (!isJsonObject(response) || response.kind !== 'CredentialProviderResponse' || response.apiVersion !== apiVersion)
    throw new Error(`the output is not a CredentialProviderResponse of ${apiVersion}`);
  const cacheKeyType = CACHE_KEY_TYPES.find((type) => type === response.cacheKeyType);
  if (!cacheKeyType) throw new Error(`cacheKeyType must be one of ${CACHE_KEY_TYPES.join(', ')}`);
  const cacheMs = milliseconds(String(response.cacheDuration ?? defaultCacheDuration));
  return { cacheKeyType, cacheMs, auth: isJsonObject(response.auth) ? response.auth : {} };
}

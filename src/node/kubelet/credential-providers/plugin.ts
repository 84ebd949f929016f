import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { proxyEnv } from '../../../lib/net/proxy/current.ts';
import { runProgram } from '../../../lib/process/run.ts';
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
  const variables = {
    ...process.env,
    ...proxyEnv(),
    ...Object.fromEntries(env.map(({ name, value }) => [name, value])),
  };
  const { stdout, stderr, ...end } = await runProgram(program, args, {
    pipes: 'all',
    env: variables,
    input: JSON.stringify({ apiVersion, kind: 'CredentialProviderRequest', ...request }),
    timeoutMs: TIMEOUT_MS,
    maxOutputBytes: MAX_OUTPUT_BYTES,
    signal,
  });
  if (end.code === 0) return parseResponse(stdout, provider);
  const why =
    end.stopped === 'timeout'
      ? `no answer within ${TIMEOUT_MS / 1000} s`
      : `ended with ${end.stopped ?? end.code ?? end.signal}`;
  throw new Error(`${why}: ${stderr.slice(0, MAX_STDERR_CHARACTERS)}`);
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

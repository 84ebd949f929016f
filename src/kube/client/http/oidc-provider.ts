// A kubeconfig's `auth-provider`. kubectl has only the one named oidc.
// https://kubernetes.io/docs/reference/access-authn-authz/authentication/#option-1-oidc-authenticator
import { once } from 'node:events';
import { accessSync, chownSync, constants, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Clock } from '../../../lib/async/clock.ts';
import { readBody } from '../../../lib/async/read-body.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { readBounded } from '../../../lib/fs/text-file.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { proxyAgent } from '../../../lib/net/proxy/agent.ts';
import { proxyFor, type Variables } from '../../../lib/net/proxy/variables.ts';
import { isJsonObject, type JsonObject } from '../../schema/json/json.ts';
import { sendRequest } from './http1.ts';
import { MAX_KUBECONFIG_BYTES, type SelectedContext } from './kubeconfig.ts';
import { KubeconfigDocument } from './kubeconfig-document.ts';
import { withKubeconfigLock } from './kubeconfig-lock.ts';

const TIMEOUT_MS = 30_000;
const MAX_ANSWER_BYTES = 1 << 20;
/** A token must outlast the request that carries it. */
const EXPIRY_MARGIN_MS = 10_000;

const objectOf = (value: unknown): JsonObject => (isJsonObject(value) ? value : {});

function parseObject(json: Buffer): JsonObject {
  try {
    return objectOf(jsonParse(String(json)));
  } catch {
    // The SyntaxError would quote a token. Callers report the field that they miss.
    return {};
  }
}

/** The user's `id-token`. An expired one is refreshed, and saved in the kubeconfig as kubectl does. */
export function oidcTokens({ context, user }: SelectedContext, env: Variables, clock: Clock): () => Promise<string> {
  const provider = objectOf(user.fields['auth-provider']);
  if (provider.name !== 'oidc')
    throw user.document.error(`${user.title}: the only auth-provider is oidc; use your provider's exec plugin`);
  const [file, name] = [resolve(user.document.source), String(context.fields.user)];
  const isFresh = (jwt: string) =>
    Number(parseObject(Buffer.from(jwt.split('.')[1] ?? '', 'base64url')).exp) * 1000 > clock.now() + EXPIRY_MARGIN_MS;
  const renew = async () => {
    // A refresh token may work only once. So kubectl may have replaced it, and its successor must not get lost.
    const document = new KubeconfigDocument(readBounded(file, MAX_KUBECONFIG_BYTES), file, dirname(file));
    const config = objectOf(objectOf(document.entry('user', name)['auth-provider']).config);
    const stored = document.string(config, 'id-token') ?? '';
    if (isFresh(stored)) return stored;
    accessSync(dirname(realpathSync(file)), constants.W_OK);
    const tokens = await refresh(document, config, env);
    await save(file, name, tokens);
    return tokens['id-token'];
  };
  let token = user.document.string(objectOf(provider.config), 'id-token') ?? '';
  return async () => {
    if (isFresh(token)) return token;
    const key = `${file}\0${name}`;
    const renewal = renewals.get(key) ?? renew().finally(() => renewals.delete(key));
    renewals.set(key, renewal);
    token = await renewal.catch((error: unknown) => {
      throw user.document.error(`${user.title}: cannot refresh the id-token (${messageOf(error)}); log in again`);
    });
    return token;
  };
}

/** Those in progress, which all clients of one user share. */
const renewals = new Map<string, Promise<string>>();

async function refresh(document: KubeconfigDocument, config: JsonObject, env: Variables) {
  const required = (from: JsonObject, key: string) => {
    const value = document.string(from, key);
    if (!value) throw new Error(typeof from.error === 'string' ? JSON.stringify(from.error) : `there is no ${key}`);
    return value;
  };
  const ca = document.pem(config, 'idp-certificate-authority');
  const ask = async (url: string, form?: Record<string, string>, auth?: string) => {
    const sent = sendRequest(url, {
      agent: proxyAgent(new URL(url).protocol, { ca }, (to) => proxyFor(to, env)),
      signal: AbortSignal.timeout(TIMEOUT_MS),
      ...(form && { method: 'POST', auth, headers: { 'content-type': 'application/x-www-form-urlencoded' } }),
    });
    const [response] = await once(sent.on('error', () => {}).end(String(new URLSearchParams(form))), 'response');
    const body = parseObject(await readBody(response, MAX_ANSWER_BYTES));
    return response.statusCode === 200 ? body : { error: body.error ?? `status ${response.statusCode}` };
  };
  const grant = { grant_type: 'refresh_token', refresh_token: required(config, 'refresh-token') };
  const [id, secret = ''] = [required(config, 'client-id'), document.string(config, 'client-secret')];
  const issuer = required(config, 'idp-issuer-url').replace(/\/$/, '');
  const endpoint = required(await ask(`${issuer}/.well-known/openid-configuration`), 'token_endpoint');
  // Issuers differ in where they take the client's credentials.
  let answer = await ask(endpoint, grant, [id, secret].map(encodeURIComponent).join(':'));
  if (answer.error) answer = await ask(endpoint, { ...grant, client_id: id, ...(secret && { client_secret: secret }) });
  return {
    'id-token': required(answer, 'id_token'),
    'refresh-token': document.string(answer, 'refresh_token') ?? grant.refresh_token,
  };
}

async function save(file: string, name: string, tokens: Readonly<Record<string, string>>): Promise<void> {
  const { isMap, isSeq, parseDocument } = (await import('yaml')).default;
  withKubeconfigLock(file, () => {
    const document = parseDocument(readBounded(file, MAX_KUBECONFIG_BYTES));
    const users = document.get('users');
    const entry = isSeq(users) && users.items.filter(isMap).find((one) => one.get('name') === name);
    if (!entry) throw new Error('the user has been removed');
    for (const [key, value] of Object.entries(tokens)) entry.setIn(['user', 'auth-provider', 'config', key], value);
    const { mode, uid, gid } = statSync(file);
    replaceFile(realpathSync(file), document.toString({ lineWidth: 0 }), { mode });
    if (process.getuid?.() === 0) chownSync(file, uid, gid);
  });
}

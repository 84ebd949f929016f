import { configmaps } from '../../kube/api/core/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { archiveFrom } from '../../kube/helm/charts.ts';
import { flags } from '../../kube/helm/helm.ts';
import { transportFlags } from '../../kube/helm/registries.ts';
import { isJsonObject, type JsonObject } from '../../kube/schema/json/json.ts';
import { jsonParse } from '../../lib/json-parse.ts';
import { proxyEnv } from '../../lib/net/proxy/current.ts';
import { CHART_NAME, CHART_RULE, CHART_URL, type HelmChartSpec } from './api.ts';
import { secretValues } from './inputs.ts';
import { withSandboxedHelm } from './sandbox.ts';

export type ChartSource =
  | { readonly type: 'content'; readonly base64: string }
  | { readonly type: 'archive' | 'registry'; readonly url: string }
  | { readonly type: 'repository'; readonly url: string; readonly name: string };

/** Throws for anything that Helm could take for a path. The CRD checks the same, but its rules can be edited. */
export function chartSource({ chartContent, chart = '', repo = '' }: HelmChartSpec): ChartSource {
  const isUrl = (text: string) => new RegExp(CHART_URL).test(text);
  if (chartContent) return { type: 'content', base64: chartContent };
  if (isUrl(chart)) return { type: chart.startsWith('oci:') ? 'registry' : 'archive', url: chart };
  if (!isUrl(repo) || !new RegExp(CHART_NAME).test(chart)) throw new Error(CHART_RULE);
  if (repo.startsWith('oci:')) return { type: 'registry', url: `${repo.replace(/\/+$/, '')}/${chart}` };
  return { type: 'repository', url: repo, name: chart.slice(chart.indexOf('/') + 1) };
}

const transportFields = ['repoCA', 'repoCAConfigMap', 'insecureSkipTLSVerify'] as const;
const sourceFields = [
  ...transportFields,
  ...(['chart', 'repo', 'version', 'authSecret', 'authPassCredentials', 'dockerRegistrySecret', 'plainHTTP'] as const),
];
const usedFields: Record<ChartSource['type'], readonly string[]> = {
  content: [],
  archive: [...transportFields, 'chart'],
  registry: [...transportFields, 'chart', 'repo', 'version', 'authSecret', 'dockerRegistrySecret', 'plainHTTP'],
  repository: [...transportFields, 'chart', 'repo', 'version', 'authSecret', 'authPassCredentials'],
};

/** The fields that are set but do not apply to the chart's source. k3s accepts them, so they are only reported. */
export function unusedFields(spec: HelmChartSpec): string[] {
  const used = usedFields[chartSource(spec).type];
  const isOverridden = (field: string) => field === 'repo' && spec.chart?.includes('://');
  return sourceFields.filter((field) => spec[field] && (!used.includes(field) || isOverridden(field)));
}

/** The chart's archive, as it was sent. `client` reads the credentials in `namespace`. */
export async function downloadChart(
  client: Client,
  namespace: string,
  spec: HelmChartSpec,
  signal: AbortSignal,
): Promise<Buffer> {
  const source = chartSource(spec);
  if (source.type === 'content') return Buffer.from(source.base64, 'base64');
  const authSecret = source.type === 'archive' ? undefined : spec.authSecret?.name;
  const [username, password] = authSecret
    ? await secretValues(client, namespace, authSecret, ['username', 'password'])
    : [];
  const ca = await certificates(client, namespace, spec);
  return withSandboxedHelm(signal, async (sandboxed, home) => {
    const helm = sandboxed.with({ env: proxyEnv() });
    const transport = transportFlags({
      caFile: ca && (await home.write('ca.crt', ca)),
      insecureSkipTlsVerify: spec.insecureSkipTLSVerify,
      plainHttp: source.type === 'registry' && spec.plainHTTP,
    });
    const pull = ['pull', ...transport, ...flags({ version: source.type !== 'archive' && spec.version })];
    if (source.type === 'repository') {
      const login = flags({ username, 'password-stdin': !!username, 'pass-credentials': spec.authPassCredentials });
      await helm.run(['repo', 'add', ...login, ...transport], ['repo', source.url], password);
      return archiveFrom(helm, pull, `repo/${source.name}`);
    }
    const auths = source.type === 'registry' ? await registryLogins(client, namespace, spec) : {};
    if (username) auths[new URL(source.url).host] = { auth: Buffer.from(`${username}:${password}`).toString('base64') };
    const config = await home.write('registries.json', JSON.stringify({ auths }));
    return archiveFrom(helm, [...pull, `--registry-config=${config}`], source.url);
  });
}

async function certificates(
  client: Client,
  namespace: string,
  { repoCA, repoCAConfigMap }: HelmChartSpec,
): Promise<string> {
  const configMap = repoCAConfigMap?.name
    ? await client.resource(configmaps).get(namespace, repoCAConfigMap.name)
    : undefined;
  return [repoCA, ...Object.values(configMap?.data ?? {})].filter(Boolean).join('\n');
}

/** Only the logins: the rest of a Docker configuration can name programs to run. */
async function registryLogins(client: Client, namespace: string, spec: HelmChartSpec): Promise<JsonObject> {
  const name = spec.dockerRegistrySecret?.name;
  if (!name) return {};
  const [text = ''] = await secretValues(client, namespace, name, ['.dockerconfigjson']);
  const auths = parseAuths(text);
  if (!auths) throw new Error(`the Secret ${name} is not a Docker configuration with "auths"`);
  // Helm reads only "auth", which is optional in such a Secret.
  const withAuth = (login: unknown) =>
    isJsonObject(login) && !login.auth && login.username
      ? { auth: Buffer.from(`${login.username}:${login.password}`).toString('base64') }
      : login;
  return Object.fromEntries(Object.entries(auths).map(([host, login]) => [host, withAuth(login)]));
}

function parseAuths(text: string): JsonObject | undefined {
  try {
    const config: unknown = jsonParse(text);
    return isJsonObject(config) && isJsonObject(config.auths) ? config.auths : undefined;
  } catch {
    // The parser's message would quote the text.
    return undefined;
  }
}

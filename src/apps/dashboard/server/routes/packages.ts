// The catalogue page: what "skiff package" does, with the credentials of the page's context.
import { type Actions, adviceAfterFailure } from '../../../../kube/helm/advice.ts';
import { type Chart, fetchChart, isPath } from '../../../../kube/helm/charts.ts';
import { Helm, HelmError } from '../../../../kube/helm/helm.ts';
import {
  type ApplyOptions,
  applyRelease,
  checkValues,
  previewRelease,
  type ReleaseRequest,
  removedVolumes,
  removeRelease,
  rollBackRelease,
} from '../../../../kube/helm/operations.ts';
import {
  chartReference,
  findHistory,
  listReleases,
  managingHelmChart,
  NoReleaseError,
  releaseHistory,
  releaseNotes,
  releaseValues,
} from '../../../../kube/helm/releases.ts';
import {
  addRepository,
  indexedCharts,
  listRepositories,
  removeRepository,
  repositoryCharts,
  updateRepositories,
} from '../../../../kube/helm/repositories.ts';
import { type Session, withSession } from '../../../../kube/helm/session.ts';
import type { ValuesProblem } from '../../../../kube/helm/types.ts';
import { ValuesError } from '../../../../kube/helm/values.ts';
import { workloadProgress } from '../../../../kube/helm/workloads.ts';
import type { JsonObject } from '../../../../kube/schema/json/json.ts';
import { parseDuration } from '../../../../kube/schema/scalars/duration.ts';
import { parseYaml } from '../../../../kube/schema/yaml/parse.ts';
import { LruMap } from '../../../../lib/collections/lru-map.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import { proxyEnv } from '../../../../lib/net/proxy/current.ts';
import type { Catalogue, ChartView, ReleaseView } from '../../model/packages.ts';
import { valuesSchemas } from '../../model/values-schema.ts';
import { HttpError, stringField } from '../http/messages.ts';
import type { Route, RouteCall } from './route.ts';

/** By reference and version, so that checks download nothing, and what is installed is what was reviewed. */
const downloaded = new LruMap<string, Chart>(8, undefined, 128 << 20);

const findHelm = (signal?: AbortSignal) => Helm.find({ env: { ...process.env, ...proxyEnv() }, signal });

/** With `signal`, Helm is stopped when the browser leaves. A change to a release must run to its end instead. */
async function inNamespace<T>(
  { cluster, body }: RouteCall,
  signal: AbortSignal | undefined,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const { config, clock } = cluster;
  const namespace = stringField(body, 'namespace') || 'default';
  return withSession({ helm: await findHelm(signal), config, clock, namespace }, work).catch((error: unknown) => {
    throw error instanceof NoReleaseError ? new HttpError(404, error.message) : error;
  });
}

async function catalogue({ signal }: RouteCall): Promise<Catalogue> {
  try {
    const helm = await findHelm(signal);
    const [own, repositories] = await Promise.all([repositoryCharts(helm), listRepositories(helm)]);
    return { charts: [...own, ...indexedCharts()], repositories };
  } catch (error) {
    if (!(error instanceof HelmError)) throw error;
    return { charts: indexedCharts(), repositories: [], problem: error.message };
  }
}

async function download(body: JsonObject, signal: AbortSignal): Promise<Chart> {
  const [reference, version] = [stringField(body, 'chart'), stringField(body, 'version', '')];
  if (isPath(reference)) throw new HttpError(400, 'Install a local chart with "skiff package install".');
  const isArchive = /^https?:/.test(reference);
  const chart = await fetchChart(await findHelm(signal), {
    chart: reference,
    version: isArchive ? undefined : version,
  });
  downloaded.set(`${reference} ${chart.version}`, chart, chart.archive.length);
  return chart;
}

async function showChart({ body, signal }: RouteCall): Promise<ChartView> {
  const { archive: _, reference: __, schema, ...details } = await download(body, signal);
  const parsed = (text: string) => {
    try {
      return parseYaml(text).value;
    } catch {
      // Schema help works without it. Helm reports the error when the chart is used.
      return undefined;
    }
  };
  return { ...details, hasSchema: schema !== '', schemas: valuesSchemas(parsed(schema), parsed(details.values)) };
}

/** The editor holds all of the user's values, so an upgrade resets the earlier ones. */
async function releaseRequest({ body, signal }: RouteCall): Promise<ReleaseRequest> {
  const text = (key: string) => stringField(body, key);
  return {
    operation: body.upgrade === true ? 'upgrade' : 'install',
    name: text('name'),
    chart: downloaded.get(`${text('chart')} ${text('version')}`) ?? (await download(body, signal)),
    values: [{ name: 'values', text: text('values') }],
    resetValues: true,
  };
}

async function check(call: RouteCall): Promise<readonly ValuesProblem[]> {
  const request = { ...(await releaseRequest(call)), name: 'release' };
  try {
    await inNamespace(call, call.signal, (session) => checkValues(session, request));
    return [];
  } catch (error) {
    if (error instanceof ValuesError) return error.problems;
    throw error;
  }
}

async function showRelease(session: Session, name: string): Promise<ReleaseView> {
  const history = await releaseHistory(session, name);
  const [notes, helmChart] = await Promise.all([
    releaseNotes(session, name),
    managingHelmChart(session, name, history),
  ]);
  return { history, notes, helmChart, reference: chartReference(history) };
}

async function addRepo({ body, signal }: RouteCall): Promise<string[]> {
  const [name, url] = [stringField(body, 'name').trim(), stringField(body, 'url').trim()];
  const [username, password] = [stringField(body, 'username', ''), stringField(body, 'password', '')];
  return addRepository(await findHelm(signal), { name, url, username, password });
}

function optionsOf({ body }: RouteCall): ApplyOptions {
  const timeout = stringField(body, 'timeout', '') || '5m';
  if (!/^([1-9]\d*[hms])+$/.test(timeout))
    throw new HttpError(400, `The timeout "${timeout}" is not a duration such as 5m.`);
  return { wait: true, timeoutMs: Number(parseDuration(timeout)) / 1e6, forceConflicts: body.forceConflicts === true };
}

const reading =
  (work: (session: Session, name: string, call: RouteCall) => Promise<unknown>): Route =>
  (call) =>
    inNamespace(call, call.signal, (session) => work(session, stringField(call.body, 'name', ''), call));

const changing =
  (work: (session: Session, name: string, call: RouteCall) => Promise<unknown>): Route =>
  (call) =>
    inNamespace(call, undefined, (session) => work(session, stringField(call.body, 'name'), call));

const ACTIONS: Actions = {
  force: 'choose "Overwrite and retry"',
  retry: 'correct the cause and try again',
  rollBack: () => 'choose "Roll back" beside it on the page of the release',
  remove: 'choose "Remove" on the page of the release',
};

const withAdvice = (work: (session: Session, name: string, call: RouteCall) => Promise<unknown>): Route =>
  changing(async (session, name, call) => {
    const before = (await findHistory(session, name)).at(-1)?.revision;
    return work(session, name, call).catch(async (error: unknown) => {
      const history = await findHistory(session, name).catch(() => []);
      const advice = adviceAfterFailure(messageOf(error), history, before, ACTIONS);
      throw advice ? new HelmError(`${messageOf(error)}\n${advice}`) : error;
    });
  });

const routes: Readonly<Record<string, Route>> = {
  catalogue,
  'repository/add': addRepo,
  'repository/remove': async ({ body }) => removeRepository(await findHelm(), stringField(body, 'name')),
  'repository/update': async ({ signal }) => updateRepositories(await findHelm(signal)),
  chart: showChart,
  check,
  list: reading((session, _, { body }) => listReleases(session, body.namespace === '')),
  release: reading(showRelease),
  values: reading(releaseValues),
  volumes: reading(async (session, name) => removedVolumes(session, name, await releaseHistory(session, name))),
  preview: reading(async (session, _, call) => previewRelease(session, await releaseRequest(call))),
  workloads: ({ cluster, body, signal }) =>
    cluster.withClient(signal, (client) =>
      workloadProgress(client, stringField(body, 'namespace'), stringField(body, 'name')),
    ),
  apply: withAdvice(async (session, _, call) => applyRelease(session, await releaseRequest(call), optionsOf(call))),
  rollback: withAdvice((session, name, call) =>
    rollBackRelease(session, name, Number(call.body.revision), optionsOf(call)),
  ),
  remove: changing((session, name, call) => removeRelease(session, name, optionsOf(call))),
};

export const packageRoutes = Object.entries(routes).map(([name, route]): [string, Route] => [`package/${name}`, route]);

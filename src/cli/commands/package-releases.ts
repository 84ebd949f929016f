// The subcommands of "skiff package" that act on a cluster.
import { buffer } from 'node:stream/consumers';
import { loadConfig } from '../../client/http/load-config.ts';
import { printable } from '../../component-base/cli/printable.ts';
import { consoleProgress } from '../../component-base/cli/progress.ts';
import { table } from '../../component-base/cli/table.ts';
import { UsageError } from '../../component-base/cli/usage-error.ts';
import type { Chart } from '../../packages/charts.ts';
import type { Helm } from '../../packages/helm.ts';
import {
  applyRelease,
  previewRelease,
  type ReleaseRequest,
  removeRelease,
  rollBackRelease,
  type Waiting,
} from '../../packages/operations.ts';
import { chartReference, findHistory, listReleases, releaseHistory, rollbackTarget } from '../../packages/releases.ts';
import { type Session, withSession } from '../../packages/session.ts';
import type { ObjectChange, WorkloadProgress } from '../../packages/types.ts';
import { type ValuesFile, valuesDocuments } from '../../packages/values.ts';
import { workloadProgress } from '../../packages/workloads.ts';
import { formatTime } from '../../schema/scalars/time.ts';
import { realClock } from '../../utils/async/clock.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { decodeText, readTextFile } from '../../utils/fs/text-file.ts';
import { requireAdminKubeconfig } from './admin-kubeconfig.ts';
import { type ChartFlags, getChart, type OutputFlags, print, printJson, withHelm } from './package-charts.ts';

interface ClusterFlags {
  readonly dataDir: string;
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly namespace?: string;
}

interface WaitFlags extends ClusterFlags {
  readonly wait: boolean;
  readonly timeout?: number;
}

interface ApplyFlags extends WaitFlags, ChartFlags {
  readonly values?: readonly string[];
  readonly set?: readonly string[];
  readonly setString?: readonly string[];
  readonly resetValues?: boolean;
  readonly dryRun?: boolean;
}

const DEFAULT_TIMEOUT_MS = 5 * 60_000;
const PROGRESS_INTERVAL_MS = 1000;

const waitingOf = ({ wait, timeout = DEFAULT_TIMEOUT_MS }: WaitFlags): Waiting => ({ wait, timeoutMs: timeout });

/** `helm` is for charts: unlike the session's, it keeps the user's working directory. */
async function onCluster<T>(flags: ClusterFlags, work: (session: Session, helm: Helm) => Promise<T>): Promise<T> {
  return withHelm(async (helm) => {
    const { context, dataDir } = flags;
    const kubeconfig = flags.kubeconfig ?? (context ? undefined : await requireAdminKubeconfig(dataDir));
    const config = loadConfig({ kubeconfig, context });
    const namespace = flags.namespace ?? config.namespace ?? 'default';
    return withSession({ helm, config, namespace, clock: realClock }, (session) => work(session, helm));
  });
}

/** Reads and checks the values, before anything is downloaded. */
async function valuesOf(flags: ApplyFlags): Promise<Pick<ReleaseRequest, 'values' | 'setFlags' | 'resetValues'>> {
  const { values: paths = [], set = [], setString = [], resetValues } = flags;
  const values: ValuesFile[] = [];
  for (const path of paths) {
    if (path === '-') values.push({ name: 'standard input', text: decodeText(await buffer(process.stdin)) });
    else values.push({ name: path, text: readTextFile(path, '--values') });
  }
  values.forEach(valuesDocuments);
  const setFlags = [...set.map((one) => `--set=${one}`), ...setString.map((one) => `--set-string=${one}`)];
  return { values, setFlags, resetValues };
}

export async function install(name: string | undefined, reference: string, flags: ApplyFlags): Promise<void> {
  const values = await valuesOf(flags);
  await onCluster(flags, async (session, helm) => {
    const chart = await download(helm, reference, flags);
    await apply(session, { operation: 'install', name: name ?? chart.name, chart, ...values }, flags);
  });
}

export async function upgrade(name: string, given: string | undefined, flags: ApplyFlags): Promise<void> {
  const values = await valuesOf(flags);
  await onCluster(flags, async (session, helm) => {
    const reference = given ?? chartReference(await releaseHistory(session, name));
    if (!reference)
      throw new UsageError(
        `The release does not record where its chart came from. Run "skiff package upgrade ${name} CHART".`,
      );
    await apply(
      session,
      { operation: 'upgrade', name, chart: await download(helm, reference, flags), ...values },
      flags,
    );
  });
}

async function download(helm: Helm, reference: string, flags: ChartFlags): Promise<Chart> {
  const chart = await getChart(helm, reference, flags);
  print(`Chart ${chart.name} ${chart.version}, from ${chart.origin}${chart.deprecated ? ' (deprecated)' : ''}`);
  return chart;
}

async function apply(session: Session, request: ReleaseRequest, flags: ApplyFlags): Promise<void> {
  const { operation, name } = request;
  if (flags.dryRun) return print(formatChanges(await previewRelease(session, request)));
  const title = `${operation === 'install' ? 'Installing' : 'Upgrading'} ${name} in the namespace ${session.namespace}`;
  const { revision, notes } = await withProgress(session, name, title, () =>
    applyRelease(session, request, waitingOf(flags)),
  );
  print([`Revision ${revision} of ${name} is deployed.`, notes].filter(Boolean).join('\n\n'));
}

function formatChanges(changes: readonly ObjectChange[]): string {
  const verbs = {
    created: 'would be created',
    updated: 'would be updated',
    deleted: 'would be deleted',
    kept: 'is no longer in the chart, and would be kept',
    hook: 'would run as a hook',
  };
  const sections = changes.map(({ kind, namespace, name, change, hunks }) =>
    [
      `${kind} ${namespace && `${namespace}/`}${name} ${verbs[change]}`,
      ...hunks.flatMap(({ line, lines }) => [`@@ ${line}`, ...lines]),
    ].join('\n'),
  );
  return [...sections, changes.length > 0 ? 'Dry run: nothing was changed.' : 'No object would change.'].join('\n\n');
}

const describe = ({ kind, name, ready, desired }: WorkloadProgress) => `${kind} ${name}: ${ready}/${desired} ready`;

/** Shows the workloads while Helm waits. If a revision fails, adds their problems and the way back to Helm's message. */
async function withProgress<T>(session: Session, name: string, title: string, work: () => Promise<T>): Promise<T> {
  // The user may lack the right to list workloads.
  const unready = () =>
    workloadProgress(session.client, session.namespace, name).then(
      (all) => all.filter(({ ready, desired }) => ready < desired),
      () => [],
    );
  const before = (await findHistory(session, name)).at(-1)?.revision;
  const finished = new AbortController();
  try {
    return await consoleProgress().step(title, async (detail) => {
      const follow = async () => {
        while (!finished.signal.aborted) {
          const [first] = await unready();
          if (!finished.signal.aborted) detail(first ? printable(describe(first)) : '');
          await realClock.sleep(PROGRESS_INTERVAL_MS, finished.signal);
        }
      };
      void follow();
      return work().finally(() => finished.abort());
    });
  } catch (error) {
    const history = await findHistory(session, name).catch(() => []);
    const latest = history.at(-1);
    if (!latest || latest.revision === before) throw error;
    const problems = (await unready()).map((one) => `  ${describe(one)}${one.problem ? `; ${one.problem}` : ''}`);
    const command = (verb: string) => `"skiff package ${verb} ${name} -n ${session.namespace}"`;
    const target = rollbackTarget(history);
    const remedy = target
      ? `Correct it with ${command('upgrade')}, or go back to revision ${target.revision} with ${command('rollback')}.`
      : `Install it again with other values, or give up with ${command('remove')}.`;
    const state = `Revision ${latest.revision} has the status ${latest.status}, and the release stays. ${remedy}`;
    throw new Error([messageOf(error), ...problems, state].join('\n'));
  }
}

export function rollback(name: string, revision: number | undefined, flags: WaitFlags): Promise<void> {
  return onCluster(flags, async (session) => {
    const work = () => rollBackRelease(session, name, revision, waitingOf(flags));
    print(
      `${name} is back at the state of revision ${await withProgress(session, name, `Rolling back ${name}`, work)}.`,
    );
  });
}

export function remove(name: string, flags: WaitFlags): Promise<void> {
  return onCluster(flags, async (session) => {
    const volumes = await consoleProgress().step(`Removing ${name}`, () =>
      removeRelease(session, name, waitingOf(flags)),
    );
    print(`Removed ${name}${volumes.length > 0 ? `, and with it ${volumes.join(', ')}` : ''}.`);
  });
}

export function list(
  name: string | undefined,
  flags: ClusterFlags & OutputFlags & { readonly allNamespaces?: boolean },
): Promise<void> {
  const { allNamespaces = false, output } = flags;
  if (name && allNamespaces) throw new UsageError('A release is in one namespace: use --namespace.');
  const time = (updated: string) => (Date.parse(updated) ? formatTime(Date.parse(updated)) : '-');
  return onCluster(flags, async (session) => {
    if (name) {
      const history = await releaseHistory(session, name);
      if (output === 'json') return printJson(history);
      const rows = history.map((one) => [
        String(one.revision),
        one.status,
        one.chart,
        time(one.updated),
        one.description.replace(/\s+/g, ' '),
      ]);
      return print(table([['REVISION', 'STATUS', 'CHART', 'UPDATED', 'DESCRIPTION'], ...rows]));
    }
    const releases = await listReleases(session, allNamespaces);
    if (output === 'json') return printJson(releases);
    if (releases.length === 0)
      return print(`No releases${allNamespaces ? '' : ` in the namespace ${session.namespace}`}.`);
    const rows = releases.map((one) => [
      one.name,
      one.namespace,
      String(one.revision),
      one.status,
      one.chart,
      one.appVersion,
      time(one.updated),
    ]);
    print(table([['NAME', 'NAMESPACE', 'REVISION', 'STATUS', 'CHART', 'APP VERSION', 'UPDATED'], ...rows]));
  });
}

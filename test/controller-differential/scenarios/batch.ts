import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import type { Step, Target } from '../steps.ts';
import { merged } from '../templates.ts';
import { create, type Move, patch, type Script } from './script.ts';
import { podTemplate, Workload } from './workload.ts';

const YEAR_SECONDS = 366 * 86_400;

function failurePolicy(script: Script, isPerIndex: boolean): JsonObject {
  const action = () => script.pick('Ignore', 'Count', 'FailJob', isPerIndex ? 'FailIndex' : 'Ignore');
  const rules = [
    { action: action(), onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
    { action: action(), onExitCodes: { operator: script.pick('In', 'NotIn'), values: [42] } },
  ];
  return { podFailurePolicy: { rules } };
}

async function jobSpec(script: Script): Promise<JsonObject> {
  const restartPolicy = script.pick('Never', 'Never', 'Never', 'OnFailure');
  const isIndexed = script.chance.oneIn(2);
  const isPerIndex = isIndexed && restartPolicy === 'Never' && script.chance.oneIn(2);
  const hasPolicy = restartPolicy === 'Never' && script.chance.oneIn(3);
  const rule = script.pick(
    { succeededCount: 2 },
    { succeededIndexes: '0' },
    { succeededIndexes: '1-2', succeededCount: 1 },
  );
  return {
    template: merged(await podTemplate(script), { spec: { restartPolicy } }),
    parallelism: script.pick(1, 2, 3),
    ...((isIndexed || !script.chance.oneIn(4)) && { completions: script.pick(3, 4, 5) }),
    ...(isIndexed && { completionMode: 'Indexed', ...script.sometimes(3, { successPolicy: { rules: [rule] } }) }),
    ...(isPerIndex
      ? { backoffLimitPerIndex: script.pick(0, 1), ...script.sometimes(2, { maxFailedIndexes: 1 }) }
      : { backoffLimit: script.pick(0, 1, 2, 6, 6) }),
    ...(hasPolicy ? failurePolicy(script, isPerIndex) : script.sometimes(3, { podReplacementPolicy: 'Failed' })),
    ...script.sometimes(6, { ttlSecondsAfterFinished: 0 }),
  };
}

function exits(script: Script): Move[] {
  const exit = (state: 'preempted' | number) => () => script.add({ do: 'report', target: script.pod(), state });
  return [exit(0), exit(0), exit(0), exit(0), exit(1), exit(42), exit('preempted')];
}

export async function job(script: Script): Promise<void> {
  const web = new Workload(script, 'Job', { ...(await jobSpec(script)), ...script.sometimes(8, { suspend: true }) });
  web.create();
  const resize = (spec: JsonObject) => {
    // Chance decides between pods that are pending since the same second.
    script.add({ do: 'start' });
    web.change(spec);
  };
  const remove = (how: 'delete' | 'evict') => () => {
    // The backoff counts from the moment that the pod was last ready, which the kubelet puts in the past.
    const target = script.pod('running');
    script.add({ do: 'report', target, state: 'unready' }, { do: how, target });
  };
  const moves = [
    ...exits(script),
    web.forgetStatus,
    remove('delete'),
    remove('evict'),
    () => script.add({ do: 'report', target: script.pod('running'), state: 'restarted' }),
    () => resize({ parallelism: script.pick(0, 1, 2, 4) }),
    () => {
      const size = script.pick(1, 2, 4);
      resize({ parallelism: size, completions: size });
    },
    () => {
      web.change({ suspend: true });
      script.kubelet();
      web.change({ suspend: false });
    },
    () => script.add(patch(script.pod(), { metadata: { labels: { 'batch.kubernetes.io/controller-uid': null } } })),
  ];
  script.fill(moves, () => script.tick(script.pick(0, 1)), 4);
  if (script.chance.oneIn(3)) {
    script.add(patch(web.target, { spec: { activeDeadlineSeconds: 1 } }));
    script.tick();
  }
  web.end();
}

/** Not in the current month, whose later days would not be due yet. */
export const yearly = (day: number): string => `30 2 ${day} ${new Date().getUTCMonth() === 0 ? 7 : 1} *`;

export const overdue = (target: Target): Step => ({
  do: 'status',
  target,
  body: { lastScheduleTime: `$AGO(${YEAR_SECONDS})` },
});

/** Its schedule is a day of each year. Moving that day forward makes another run overdue. */
export async function cronJob(script: Script): Promise<void> {
  const template = merged(await podTemplate(script), { spec: { restartPolicy: 'Never' } });
  let day = 1;
  const web = new Workload(script, 'CronJob', {
    schedule: yearly(day),
    jobTemplate: await script.templates.job({ template, backoffLimit: 0 }),
    concurrencyPolicy: script.pick('Allow', 'Forbid', 'Replace'),
    ...script.sometimes(2, { timeZone: script.pick('Europe/Berlin', 'Asia/Kolkata', 'UTC') }),
    ...script.sometimes(2, {
      successfulJobsHistoryLimit: script.pick(0, 1),
      failedJobsHistoryLimit: script.pick(0, 1),
    }),
  });
  web.create();
  script.add(overdue(web.target));
  const run = () => {
    web.change({ schedule: yearly(++day) });
    script.add({ do: 'nudge', kind: 'CronJob' });
  };
  // As `kubectl create job --from` does.
  const ownerReferences = [
    { apiVersion: 'batch/v1', kind: 'CronJob', name: 'web', uid: '$UID(CronJob/web)', controller: true },
  ];
  const moves = [
    ...[run, run, run, run, run],
    ...exits(script),
    () => web.change({ suspend: script.pick(true, false, false) }),
    () => web.change({ concurrencyPolicy: script.pick('Allow', 'Forbid', 'Replace') }),
    () => web.change({ startingDeadlineSeconds: script.pick(null, 100) }),
    () => script.add({ do: 'delete', target: script.any('Job') }),
    () => script.add(create('Job', `manual-${script.rounds.length}`, { spec: { template } }, { ownerReferences })),
  ];
  script.fill(moves, () => script.tick(script.pick(0, 0, 1)), 3);
  web.end();
}

import type { CronJob } from '../../api/batch/v1.gen.ts';
import { parseSchedule } from '../../api/cron-schedule.ts';
import { checkEnum, checkNonNegative, type FieldErrorList } from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { timeZoneProblem } from '../../utils/local-time.ts';
import { checkJobSpec } from './batch.ts';

const SPEC = Path.of('spec');
/** Jobs are called after their CronJob and the minute they are of. */
const MAX_NAME = 52;

export function validateCronJob(cronJob: CronJob): FieldErrorList {
  const found: FieldErrorList = [];
  checkCronJob(cronJob, undefined, found);
  // Clients may leave the name out, and are told elsewhere.
  const { name = '' } = cronJob.metadata;
  if (name.length > MAX_NAME) {
    const why = `must be no more than ${MAX_NAME} characters`;
    found.push(fieldErrors.invalid(Path.of('metadata', 'name'), name, why));
  }
  return found;
}

export function validateCronJobUpdate(cronJob: CronJob, old: CronJob): FieldErrorList {
  const found: FieldErrorList = [];
  checkCronJob(cronJob, old, found);
  return found;
}

function checkCronJob({ spec }: CronJob, old: CronJob | undefined, found: FieldErrorList): void {
  if (!spec.schedule) found.push(fieldErrors.required(SPEC.child('schedule')));
  else checkSchedule(spec, old?.spec.schedule?.includes('TZ') ?? false, found);
  checkNonNegative(spec.startingDeadlineSeconds, SPEC, 'startingDeadlineSeconds', found);
  if (spec.timeZone !== undefined && spec.timeZone !== old?.spec.timeZone) checkTimeZone(spec.timeZone, found);
  checkEnum(spec.concurrencyPolicy, ['Allow', 'Forbid', 'Replace'], SPEC.child('concurrencyPolicy'), found);
  const path = SPEC.child('jobTemplate', 'spec');
  const job = spec.jobTemplate.spec;
  checkJobSpec(job, path, found);
  if (job.selector) {
    found.push(fieldErrors.invalid(path.child('selector'), job.selector, '`selector` will be auto-generated'));
  }
  if (job.manualSelector) {
    found.push(fieldErrors.notSupported(path.child('manualSelector'), true, ['nil', 'false']));
  }
  checkNonNegative(spec.successfulJobsHistoryLimit, SPEC, 'successfulJobsHistoryLimit', found);
  checkNonNegative(spec.failedJobsHistoryLimit, SPEC, 'failedJobsHistoryLimit', found);
}

/** `zoned`: the schedule has always named its time zone, as it once could. */
function checkSchedule({ schedule, timeZone }: CronJob['spec'], zoned: boolean, found: FieldErrorList): void {
  const at = SPEC.child('schedule');
  try {
    parseSchedule(schedule, 'UTC');
  } catch (error) {
    found.push(fieldErrors.invalid(at, schedule, (error as Error).message));
  }
  if (!schedule.includes('TZ')) return;
  if (!zoned) {
    const why = 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead';
    found.push(fieldErrors.invalid(at, schedule, why));
  } else if (timeZone !== undefined) {
    found.push(fieldErrors.invalid(at, schedule, 'cannot use both timeZone field and TZ or CRON_TZ in schedule'));
  }
}

/** A step of a time zone's name: the tz database begins each with a capital letter. */
const zoneStep = /^[A-Za-z._0-9+][-A-Za-z._0-9+]{0,13}$/;

function checkTimeZone(zone: string, found: FieldErrorList): void {
  const at = SPEC.child('timeZone');
  const wrong = (why: string): void => {
    found.push(fieldErrors.invalid(at, zone, why));
  };
  if (zone === '') {
    wrong('timeZone must be nil or non-empty string');
    return;
  }
  const named = zone.split('/').every((step) => step !== '.' && step !== '..' && zoneStep.test(step));
  if (named && zone.toLowerCase() === 'local') {
    wrong('timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones');
  }
  const problem = named ? timeZoneProblem(zone) : `unknown time zone ${zone}`;
  if (problem) wrong(problem);
}

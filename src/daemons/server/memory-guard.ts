import {
  allowedBytes,
  type Core,
  deniedBy,
  type GrowthGuard,
  GrowthReserve,
  growthOf,
  type InFlightMemory,
  isEssential,
  mayUseSlack,
  type NamespaceSize,
  smallBytes,
  tenantOf,
} from '../../control-plane/apiserver/exports.ts';
import { ApiError } from '../../kube/api/machinery/errors.ts';
import { loopbackUser, type UserInfo } from '../../kube/component-base/authentication/user.ts';
import { groups } from '../../kube/component-base/authentication/users.ts';
import type { Running } from '../../kube/component-base/component.ts';
import {
  describeMemory,
  describeStored,
  memoryMetrics,
  memoryRemedy,
} from '../../kube/component-base/memory-report.ts';
import { type MemoryUse, memoryUse } from '../../lib/memory/memory-limits.ts';
import { MemoryPressure, pressureLevels } from '../../lib/memory/memory-pressure.ts';
import { processMemory } from '../../lib/memory/process-memory.ts';
import { disabledTunings } from '../../lib/memory/tuning.ts';
import { header, labelText, sample } from '../../lib/metrics.ts';
import { EventTrimmer } from './event-trimmer.ts';
import type { Runtime } from './runtime.ts';

/** The heap is compacted once its live part has fallen to this share of its peak. */
const SHRUNK_SHARE = 0.8;
/** Under pressure, Events and the watch cache's history each keep this share of the limit, and at least 4 MiB. */
const keptBytes = ({ limitBytes }: MemoryUse): number => Math.max(limitBytes / 64, 4 * 1024 * 1024);
/** Namespaces are summed up again after this time, or after writes have added this share of the limit. */
const RESUM_MS = 1000;
const RESUM_SHARE = 1 / 1024;
const NAMESPACES_IN_METRICS = 10;

type Collector = Pick<ReturnType<typeof processMemory>, 'collectGarbage' | 'compactHeap' | 'heapUsedBytes' | 'trim'>;

interface Server {
  readonly core: Pick<Core, 'limitGrowth' | 'storedMemory'>;
  readonly memory: Pick<InFlightMemory, 'setUnderPressure' | 'onLargeGrowth'>;
}

/** Guards this process's memory, unless SKIFF_DISABLE_TUNING turns that off. */
export function startMemoryGuard(
  server: Server,
  runtime: Omit<Runtime, 'manager'>,
  disabled = disabledTunings(),
): Running {
  if (disabled.has('memory-guard')) return { stop() {} };
  // Without its own collections, the guard would refuse writes because of garbage.
  const others = new Set([...disabled].filter((tuning) => tuning !== 'forced-gc'));
  return guardMemory(server, runtime, processMemory(runtime.log, others));
}

/** Warns when memory is near a limit, and refuses growth before the process would crash, first in the largest namespaces. */
export function guardMemory(
  { core, memory: inFlight }: Server,
  { clock, log, registry }: Omit<Runtime, 'manager'>,
  memory: Collector,
  read = memoryUse,
): Running & Pick<MemoryPressure, 'level'> {
  const reserve = new GrowthReserve();
  /** For the writes of namespaces that are not what fills the memory. */
  const slack = new GrowthReserve();
  const stored = core.storedMemory;
  const trimmer = new EventTrimmer(stored, { clock, log, registry });
  let peakLiveBytes = 0;
  const pressure = new MemoryPressure({
    clock,
    read,
    collect() {
      stored.releaseEncodings();
      // Buffers are freed in the background, and a second collection waits for that.
      memory.collectGarbage();
      memory.collectGarbage();
      const liveBytes = memory.heapUsedBytes();
      // Deleted objects leave half-empty pages, which a plain collection keeps.
      const hasShrunk = liveBytes < peakLiveBytes * SHRUNK_SHARE;
      if (hasShrunk) memory.compactHeap();
      if (hasShrunk || liveBytes > peakLiveBytes) peakLiveBytes = liveBytes;
      memory.trim();
    },
    onChange(level, use) {
      reserve.refill();
      slack.refill();
      const effect = level === 'critical' ? ', and refuses creates and growing updates' : '';
      const isShort = level !== 'normal';
      if (isShort)
        log.warn(
          `memory pressure: ${describeMemory(use)}${effect}. ${memoryRemedy(use)}${mostStored(stored.namespaces())}`,
        );
      else log.info(`memory pressure ended: ${describeMemory(use)}`);
      inFlight.setUnderPressure(isShort);
      stored.limitHistory(isShort ? keptBytes(use) : Number.POSITIVE_INFINITY);
      trimmer.keep(isShort ? keptBytes(use) : undefined);
    },
  });
  inFlight.onLargeGrowth = (bytes) => pressure.allocated(bytes);
  const refused = registry.counter('skiff_memory_refused_writes_total', '[ALPHA] Writes refused for lack of memory.');
  registry.add({
    render(lines) {
      header(lines, memoryMetrics.level, 'gauge', '[ALPHA] 0: normal, 1: warning, 2: growth is refused.');
      lines.push(sample(memoryMetrics.level, '', pressureLevels.indexOf(pressure.level)));
      const labels = labelText({ kind: pressure.use.kind });
      header(lines, memoryMetrics.used, 'gauge', '[ALPHA] Memory in use, of the kind nearest to its limit.');
      lines.push(sample(memoryMetrics.used, labels, pressure.use.usedBytes));
      header(lines, memoryMetrics.limit, 'gauge', '[ALPHA] The limit of that kind of memory.');
      lines.push(sample(memoryMetrics.limit, labels, pressure.use.limitBytes));
      header(
        lines,
        memoryMetrics.stored,
        'gauge',
        '[ALPHA] Stored bytes of the largest namespaces, and their largest kind.',
      );
      for (const { namespace, kind, bytes } of stored.namespaces().slice(0, NAMESPACES_IN_METRICS))
        lines.push(sample(memoryMetrics.stored, labelText({ kind, namespace }), bytes));
    },
  });
  let summed: { at: number; grown: number; sizes: ReadonlyMap<string, NamespaceSize>; totalBytes: number } | undefined;
  const currentSizes = () => {
    if (
      !summed ||
      Math.abs(clock.now() - summed.at) >= RESUM_MS ||
      summed.grown > pressure.use.limitBytes * RESUM_SHARE
    ) {
      const all = stored.namespaces();
      const totalBytes = all.reduce((sum, { bytes }) => sum + bytes, 0);
      summed = { at: clock.now(), grown: 0, sizes: new Map(all.map((size) => [size.namespace, size])), totalBytes };
    }
    return summed;
  };
  const check: GrowthGuard['check'] = (resource, object, old, user) => {
    if (pressure.level !== 'critical') return;
    const { use } = pressure;
    const { sizes, totalBytes } = currentSizes();
    const [largest] = sizes.values();
    const own = sizes.get(object.metadata.namespace ?? '');
    const growth = growthOf(object, old);
    const bytes = (own?.bytes ?? 0) + growth;
    // What was written from the slack is part of the measured use by now.
    if (allowedBytes(0, use) > smallBytes(use) / 2) slack.refill();
    if (bytes < allowedBytes(largest?.bytes ?? 0, use)) return;
    // A user gets one part of the slack for all its namespaces. Controllers work for everyone, and get one for each.
    const tenant = tenantOf(user);
    const owner = tenant.isPrivileged ? undefined : tenant.name;
    const write = { resource, object, old, growth };
    const hasSlack = mayUseSlack({ bytes, growth, totalBytes }, use);
    if (hasSlack && slack.take({ ...write, resource: 'any' }, use.limitBytes, owner)) return;
    if (isEssential(write) && reserve.take(write, use.limitBytes)) return;
    refused.add('');
    const where = own && (own.namespace !== '' || mayKnowOthers(user)) ? ` in ${describeStored(own)}` : '';
    const cause = own !== largest && mayKnowOthers(user) ? mostStored(sizes.values()) : '';
    const message = `not enough memory to store more${where}: ${describeMemory(use)}. ${memoryRemedy(use)}${cause}`;
    throw deniedBy(insufficientStorage(message), { by: 'memory' });
  };
  core.limitGrowth({
    check,
    grew(bytes) {
      if (summed) summed.grown += bytes;
      pressure.grew(bytes);
    },
  });
  return {
    get level() {
      return pressure.level;
    },
    stop() {
      pressure.stop();
      trimmer.keep(undefined);
    },
  };
}

const mostStored = ([largest]: Iterable<NamespaceSize>): string =>
  largest ? ` Most is stored in ${describeStored(largest)}.` : '';

/** Controllers copy errors into Events and conditions, which the users of other namespaces read. */
const mayKnowOthers = (user: UserInfo): boolean =>
  user.groups.includes(groups.masters) && user.name !== loopbackUser.name;

const insufficientStorage = (message: string): ApiError =>
  new ApiError({
    apiVersion: 'v1',
    kind: 'Status',
    metadata: {},
    status: 'Failure',
    code: 507,
    reason: 'InsufficientStorage',
    message,
  });

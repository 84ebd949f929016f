/** Converts a V8 CPU profile to pprof's format. https://github.com/google/pprof/blob/main/proto/profile.proto */
import type { Profiler } from 'node:inspector';
import { type FunctionInput, type LocationInput, Profile, type SampleInput, StringTable } from 'pprof-format';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

/** `startedAt` is in milliseconds since the epoch. Like Go's profiles, the result leaves out idle time. */
export function encodePprof(profile: Profiler.Profile, startedAt: number, intervalMicroseconds: number): Uint8Array {
  const strings = new StringTable();
  const functions: FunctionInput[] = [];
  const locations: LocationInput[] = [];
  const ids = new Map<string, number>();
  const locationOf = ({ callFrame: { functionName, url, lineNumber, columnNumber } }: Profiler.ProfileNode) =>
    getOrCreate(ids, `${url}:${lineNumber}:${columnNumber}:${functionName}`, () => {
      const id = functions.length + 1;
      const line = lineNumber + 1;
      // pprof merges functions of one name, and strips text in parentheses as if it were C++ parameters.
      const name = functionName.replace(/^\((.+)\)$/, '[$1]') || `anonymous@${url.split('/').at(-1)}:${line}`;
      functions.push({
        id,
        name: strings.dedup(name),
        filename: strings.dedup(url.replace(/^file:\/\//, '')),
        startLine: line,
      });
      locations.push({ id, mappingId: 1, line: [{ functionId: id, line }] });
      return id;
    });

  const parents = new Map(profile.nodes.flatMap((node) => (node.children ?? []).map((id) => [id, node] as const)));
  const period = intervalMicroseconds * 1000;
  const samples: SampleInput[] = [];
  for (const leaf of profile.nodes) {
    if (!leaf.hitCount || leaf.callFrame.functionName === '(idle)') continue;
    const stack: number[] = [];
    // The root has no parent, and is no function.
    for (let node = leaf, parent = parents.get(node.id); parent; node = parent, parent = parents.get(node.id))
      stack.push(locationOf(node));
    samples.push({ locationId: stack, value: [leaf.hitCount, leaf.hitCount * period] });
  }

  const cpu = { type: strings.dedup('cpu'), unit: strings.dedup('nanoseconds') };
  return new Profile({
    sampleType: [{ type: strings.dedup('samples'), unit: strings.dedup('count') }, cpu],
    sample: samples,
    // These flags keep pprof from looking for an executable with symbols.
    mapping: [
      { id: 1, filename: strings.dedup('skiff'), hasFunctions: true, hasFilenames: true, hasLineNumbers: true },
    ],
    location: locations,
    function: functions,
    stringTable: strings,
    timeNanos: BigInt(Math.round(startedAt)) * 1_000_000n,
    durationNanos: Math.round(profile.endTime - profile.startTime) * 1000,
    periodType: cpu,
    period,
  }).encode();
}

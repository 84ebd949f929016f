/** /debug/pprof: a CPU profile of the process's main thread. A heap profile would hold secrets, so there is none. */
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { type Page, PROFILING_PATH, type ProfilingRequest, textPage } from './pages.ts';
import { encodePprof } from './pprof.ts';

const DEFAULT_SECONDS = 30;
/** With the interval, this bounds a profile to 30,000 samples. */
const MAX_PROFILE_SECONDS = 300;
/** Go's rate. */
const INTERVAL_MICROSECONDS = 10_000;

const SERVED = `Skiff serves only a CPU profile, at ${PROFILING_PATH}/profile?seconds=N (default ${DEFAULT_SECONDS}, at most ${MAX_PROFILE_SECONDS}).\nOpen it with "go tool pprof".\n`;

/** Of the process, whichever of its servers is asked. */
let isProfiling = false;

/** With this header, `go tool pprof` prints the text. */
const refusal = (status: number, text: string): Page => textPage(status, text, { 'x-go-pprof': '1' });

export async function serveProfiling(request: ProfilingRequest): Promise<Page> {
  const name = request.path.slice(PROFILING_PATH.length + 1);
  if (name === '') return textPage(200, SERVED);
  if (name !== 'profile') return refusal(404, SERVED);
  const given = request.query?.get('seconds') || String(DEFAULT_SECONDS);
  const seconds = /^\d+$/.test(given) ? Number(given) : 0;
  if (seconds < 1 || seconds > MAX_PROFILE_SECONDS)
    return refusal(400, `The parameter "seconds" must be a whole number from 1 to ${MAX_PROFILE_SECONDS}.\n`);
  // The status is Go's.
  if (isProfiling) return refusal(500, 'Another CPU profile is being taken.\nTry again when it has ended.\n');
  isProfiling = true;
  try {
    const startedAt = request.clock.now();
    const profile = await record(seconds, request);
    if (request.signal.aborted) return refusal(503, 'The profile was cancelled.\n');
    return {
      status: 200,
      headers: { 'content-type': 'application/octet-stream', 'content-disposition': 'attachment; filename="profile"' },
      body: await promisify(gzip)(encodePprof(profile, startedAt, INTERVAL_MICROSECONDS)),
    };
  } finally {
    isProfiling = false;
  }
}

/** The session is in process: it opens no debugging port. */
async function record(seconds: number, { clock, signal }: ProfilingRequest): Promise<Profiler.Profile> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.setSamplingInterval', { interval: INTERVAL_MICROSECONDS });
    await session.post('Profiler.start');
    await clock.sleep(seconds * 1000, signal);
    return (await session.post('Profiler.stop')).profile;
  } finally {
    session.disconnect();
  }
}

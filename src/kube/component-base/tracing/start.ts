import type { Tracer, TracerOptions } from './tracer.ts';

/** Only a process that has a TracingConfiguration loads the SDK. */
export const startTracer = async (options: TracerOptions): Promise<Tracer> =>
  (await import('./sdk.ts')).startSdkTracer(options);

import { section } from '../model/setting.ts';
import { boolean, file } from '../model/types.ts';

export const diagnosticSettings = section('Diagnostics:', 'cluster', {
  profiling: { type: boolean, help: 'Serve CPU profiles at /debug/pprof/profile', default: 'true' },
  'tracing-config-file': {
    type: file,
    help: 'TracingConfiguration file, which exports OpenTelemetry traces',
    copiedValues: [],
  },
});

/** https://kubernetes.io/docs/concepts/cluster-administration/system-traces/ */
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { type ConfigField, configKind } from '../config-file/kinds.ts';
import { readConfigFile } from '../config-file/read.ts';

export interface TracingConfiguration {
  /** An OTLP collector's gRPC address. Default: OpenTelemetry's variables, or localhost:4317. */
  readonly endpoint?: string;
  /** Default: 0, which samples only the requests of callers that do. */
  readonly samplingRatePerMillion?: number;
}

export const MILLION = 1_000_000;

export const tracingFields: Readonly<Record<string, ConfigField>> = {
  endpoint: { type: 'string', pointer: true },
  samplingRatePerMillion: { type: 'int32', pointer: true },
};

/**
 * The endpoint as a URL for the exporter; undefined if it is invalid. With http, the URL would lose a port 80.
 * https://github.com/grpc/grpc/blob/master/doc/naming.md
 */
export function collectorUrl(endpoint: string): string | undefined {
  if (/^unix:\/\/\/./.test(endpoint)) return endpoint;
  const address = endpoint.replace(/^dns:\/\/\//, '');
  return /^([\w.-]+|\[[\da-f:.]+\])(:\d+)?$/i.test(address) ? URL.parse(`dns://${address}`)?.href : undefined;
}

/** Does not quote the endpoint, in which a user may have put a password. */
export function tracingProblem({ endpoint, samplingRatePerMillion: rate = 0 }: TracingConfiguration) {
  if (rate < 0 || rate > MILLION) return `samplingRatePerMillion: ${rate} is not between 0 and ${MILLION}`;
  if (!endpoint || collectorUrl(endpoint)) return undefined;
  return 'endpoint: must be HOST:PORT, dns:///HOST:PORT or unix:///PATH of an OTLP collector, which is reached with gRPC and without TLS';
}

/** Reads the API server's --tracing-config-file. Throws a ConfigurationError. */
export function readTracingFile(path: string | undefined): TracingConfiguration | undefined {
  if (!path) return undefined;
  const types = { TracingConfiguration: tracingFields };
  const versions = ['v1', 'v1beta1', 'v1alpha1'].map((version) => [`apiserver.config.k8s.io/${version}`, types]);
  const kind = configKind<TracingConfiguration>('TracingConfiguration', Object.fromEntries(versions));
  const { object } = readConfigFile(path, kind, '--tracing-config-file');
  const problem = tracingProblem(object);
  if (problem) throw new ConfigurationError(`--tracing-config-file: ${path}: ${problem}`);
  return object;
}

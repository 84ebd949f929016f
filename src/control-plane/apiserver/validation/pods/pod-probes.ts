import type { Container, HTTPGetAction, LifecycleHandler, Probe } from '../../../../kube/api/core/v1.gen.ts';
import { coreV1 } from '../../../../kube/api/core/v1.ts';
import {
  between,
  forbidden,
  invalid,
  invalidIf,
  missing,
  oneOf,
  required,
} from '../../../../kube/api/validation/constraints.ts';
import {
  matchesQuoted,
  nonNegative,
  portNumber,
  portNumberOrName,
  positive,
} from '../../../../kube/api/validation/formats.ts';
import {
  at,
  cases,
  define,
  each,
  optional,
  orElse,
  orEmpty,
  union,
  when,
} from '../../../../kube/api/validation/rules.ts';
import type { PodScope } from './pod-scope.ts';

const secondHandler = define<unknown>(() => forbidden('may not specify more than 1 handler type'));
const headerName = matchesQuoted(
  "a valid HTTP header must consist of alphanumeric characters or '-'",
  '[-A-Za-z0-9]+',
  'X-Header-Name',
);

const h2c = define<HTTPGetAction>(() =>
  when(
    ({ protocol }) => protocol === 'HTTP2',
    when(
      ({ scheme }) => scheme === 'HTTP',
      { host: optional(invalid('must be empty when `protocol` is "HTTP2"')) },
      { protocol: invalid('is only supported with HTTP (H2C)') },
    ),
  ),
);

const stopSignal = define<string, PodScope>(() =>
  cases((_signal, _, { spec }) => (spec.os ? spec.os.name : 'none'), {
    none: forbidden('may not be set for containers with empty `spec.os.name`'),
    linux: oneOf(...(coreV1.types.Lifecycle?.fields.stopSignal?.enum ?? []).toSorted()),
    windows: oneOf('SIGKILL', 'SIGTERM'),
  }),
);

const handler = define<Pick<Probe, 'grpc'> & LifecycleHandler, PodScope>(() =>
  union({
    members: {
      exec: { command: required() },
      httpGet: [
        {
          path: required(),
          port: portNumberOrName,
          scheme: orEmpty(oneOf('HTTP', 'HTTPS')),
          httpHeaders: each({ name: at('../..', headerName) }),
          protocol: oneOf('HTTP1', 'HTTP2'),
        },
        h2c,
      ],
      tcpSocket: { port: portNumberOrName },
      grpc: { port: portNumber, mode: oneOf('Plaintext', 'TLS') },
      sleep: {
        seconds: at(
          '..',
          invalidIf(
            (seconds, _, { spec: { terminationGracePeriodSeconds: grace } }) =>
              grace !== undefined && (seconds < 0 || seconds > grace),
            (_seconds, _, { spec }) =>
              `must be non-negative and less than terminationGracePeriodSeconds (${spec.terminationGracePeriodSeconds})`,
          ),
        ),
      },
    },
    further: () => secondHandler,
    none: missing('must specify a handler type'),
  }),
);

const probe = define<Probe, PodScope>(() => [
  handler,
  {
    initialDelaySeconds: nonNegative,
    timeoutSeconds: nonNegative,
    periodSeconds: nonNegative,
    successThreshold: nonNegative,
    failureThreshold: nonNegative,
    terminationGracePeriodSeconds: positive,
  },
]);

const restartingProbe = define<Probe, PodScope>(() => [
  probe,
  { successThreshold: orElse(0, between(1, 1, 'must be 1')) },
]);

export const probesAndHooks = define<Container, PodScope>(() => ({
  lifecycle: { postStart: handler, preStop: handler, stopSignal },
  livenessProbe: restartingProbe,
  readinessProbe: [probe, { terminationGracePeriodSeconds: invalid('must not be set for readinessProbes') }],
  startupProbe: restartingProbe,
}));

import type { HTTPGetAction, LifecycleHandler, Pod } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { baselineMinor, minorVersion } from '../../../lib/kubernetes-version.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import { rpcMessage } from '../../container-runtime/util/rpc-error.ts';
import { podDescription } from '../container/pod.ts';
import { httpGet, NOT_TLS } from '../probes/handlers.ts';

export interface HookContext {
  readonly cri: Pick<CriClient, 'execSync'>;
  readonly clock: Clock;
  readonly pod: Pod;
  readonly container: AnyContainer;
  readonly containerId: string;
  readonly podIP: string;
  readonly signal: AbortSignal;
  readonly version?: ClusterVersion;
}

/** The output goes into the pod's status, which the API server refuses if it is too large. */
const MAX_OUTPUT_BYTES = 2048;

const tail = (output: Buffer) => output.subarray(-MAX_OUTPUT_BYTES).toString();

/** The message has the command and its output, or the URL. `summary` has nothing that could be a secret. */
class HookError extends Error {
  readonly summary: string;

  constructor(summary: string, message = summary) {
    super(message);
    this.summary = summary;
  }
}

/** The message of a failed hook's event. More people and log collectors read events than pods. */
export const hookEvent = (hook: 'PostStartHook' | 'PreStopHook', error: unknown): string =>
  `${hook} failed: ${error instanceof HookError ? error.summary : 'it did not end in time'}`;

/** Runs a postStart or preStop handler. https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/ */
export async function runHook(handler: LifecycleHandler, context: HookContext): Promise<void> {
  const { cri, clock, pod, container, containerId } = context;
  const failure = (summary: string, hook: string, error: string, output = '') => {
    const where = `for Container ${JSON.stringify(container.name)} in Pod ${JSON.stringify(podDescription(pod))}`;
    return new HookError(summary, `${hook} ${where} failed - error: ${error}, message: ${JSON.stringify(output)}`);
  };
  if (handler.exec) {
    const command = handler.exec.command ?? [];
    const hook = `Exec lifecycle hook ([${command.join(' ')}])`;
    const { exitCode, stdout, stderr } = await cri.execSync(containerId, command, 0).catch((error: unknown) => {
      throw failure('its command could not be run', hook, rpcMessage(error));
    });
    if (exitCode === 0) return;
    const error = `command '${command.join(' ')}' exited with ${exitCode}: ${tail(stderr)}`;
    throw failure(`its command exited with ${exitCode}`, hook, error, tail(Buffer.concat([stdout, stderr])));
  }
  if (handler.httpGet) {
    const error = await httpHookFailure(handler.httpGet, context);
    if (error === undefined) return;
    throw failure('its request got no response', `HTTP lifecycle hook (${handler.httpGet.path ?? ''})`, error);
  }
  if (handler.tcpSocket) throw new HookError('tcpSocket lifecycle hooks are not supported; use exec, httpGet or sleep');
  if (handler.sleep) await clock.sleep(handler.sleep.seconds * 1000, context.signal);
}

/** Unlike a probe, a hook succeeds with any response, and an HTTPS hook falls back to a server's plain HTTP. */
async function httpHookFailure(action: HTTPGetAction, context: HookContext): Promise<string | undefined> {
  const userAgent = `kube-lifecycle/${minorVersion(context.version?.minor ?? baselineMinor)}`;
  const answer = await httpGet(action, context.podIP, context.container, userAgent, context.signal);
  if ('status' in answer) return undefined;
  // Kubernetes sends a hook over HTTP/1.1 whatever its protocol, so its server may speak nothing else.
  if (action.protocol === 'HTTP2' && !context.signal.aborted)
    return httpHookFailure({ ...action, protocol: 'HTTP1' }, context);
  if (action.scheme !== 'HTTPS' || !answer.message.endsWith(NOT_TLS)) return answer.message;
  const httpHeaders = action.httpHeaders?.filter(({ name }) => name.toLowerCase() !== 'authorization');
  return httpHookFailure({ ...action, scheme: 'HTTP', httpHeaders }, context);
}

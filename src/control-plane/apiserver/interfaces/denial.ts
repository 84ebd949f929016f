import type { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { AuthorizerAttributes } from './authorizer.ts';

/** Which component denied a request, with details for the denial log. */
export type Denial =
  /** `why` is for administrators only, and never contains credentials. */
  | { readonly by: 'authenticator'; readonly why: string }
  | { readonly by: 'authorizer'; readonly attributes: AuthorizerAttributes; readonly reason: string }
  | { readonly by: 'admission plugin'; readonly plugin: string }
  /** The user's requests exceed their share of the memory in flight (429), or the namespace may store no more (507). */
  | { readonly by: 'memory' }
  /** Overload. Has the classification if API Priority and Fairness is on. */
  | { readonly by: 'limit'; readonly flowSchema?: string; readonly priorityLevel?: string };

const refusals = new WeakMap<object, Denial>();

/** Records which component raised the error, and returns it. The first call wins. */
export function deniedBy<E extends ApiError>(error: E, refusal: Denial): E {
  if (!refusals.has(error)) refusals.set(error, refusal);
  return error;
}

export const denialOf = (error: ApiError): Denial | undefined => refusals.get(error);

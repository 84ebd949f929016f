// Stops and starts single containers of a pod. See "Stopping and starting containers" in docs/reference/pod-fields.md.
import { isJsonObject } from '../../schema/json/json.ts';
import { jsonParse } from '../../utils/json-parse.ts';

/** A container with this annotation also keeps its image, writable layer and log when it restarts. */
export const controlAnnotation = (container: string): string => `control.skiff.dev/${container}`;

export interface ContainerControl {
  /** The container is not started, and its pod does not end. "now" also stops it. */
  readonly stop?: 'now' | 'after-exit';
  /** Replaces the pod's grace period for `stop` and `minRestartCount`. */
  readonly graceSeconds?: number;
  /** An instance with a lower restart count is stopped and replaced, without backoff. */
  readonly minRestartCount?: number;
  /** A failure acts like `stop`. A container that is lost with its node's state still restarts. */
  readonly stopOnFailure?: boolean;
  /** The container idles until an exec session starts its command. */
  readonly deferCommand?: boolean;
}

interface Annotated {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string | undefined>> } | undefined;
}

const int32 = (value: unknown) =>
  typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < 2 ** 31 ? value : undefined;

/** Undefined without the annotation, or if it is not a JSON object. */
export function controlOf({ metadata }: Annotated, container: string): ContainerControl | undefined {
  const text = metadata?.annotations?.[controlAnnotation(container)];
  if (text === undefined) return undefined;
  try {
    const value: unknown = jsonParse(text);
    if (!isJsonObject(value)) return undefined;
    return {
      stop: value.stop === 'now' || value.stop === 'after-exit' ? value.stop : undefined,
      graceSeconds: int32(value.graceSeconds),
      minRestartCount: int32(value.minRestartCount),
      stopOnFailure: value.stopOnFailure === true || undefined,
      deferCommand: value.deferCommand === true || undefined,
    };
  } catch {
    return undefined;
  }
}

/** The diagnostic pages that several components serve. */
import type { ServerResponse } from 'node:http';
import type { Clock } from '../../../lib/async/clock.ts';
import type { VersionAndGates } from '../../api/feature-gates.ts';

export interface Page {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Values by flag name, without the dashes. */
export type Flags = Readonly<Record<string, string>>;

/** A component as /statusz and /flagz describe it. */
export interface InspectedComponent extends VersionAndGates {
  readonly name: string;
  /** The paths that it serves. */
  readonly paths: readonly string[];
  /** The page hides the values that could hold credentials. */
  readonly flags?: () => Flags;
}

export type ZPagePath = '/flagz' | '/statusz';

export const servedZPages = ({ gates }: Pick<VersionAndGates, 'gates'>): ZPagePath[] => [
  ...(gates.has('ComponentFlagz') ? ['/flagz' as const] : []),
  ...(gates.has('ComponentStatusz') ? ['/statusz' as const] : []),
];

export const PROFILING_PATH = '/debug/pprof';

export interface ProfilingRequest {
  /** `PROFILING_PATH`, or a path below it. */
  readonly path: string;
  readonly query: URLSearchParams | undefined;
  /** Aborts when the client leaves. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

export const textPage = (status: number, text: string, headers: Page['headers'] = {}): Page => ({
  status,
  headers: { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff', ...headers },
  body: Buffer.from(text),
});

export function sendPage(response: ServerResponse, { status, headers, body }: Page): void {
  response.writeHead(status, headers).end(body);
}

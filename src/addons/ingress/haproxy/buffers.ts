/** In bytes. HAProxy holds the headers of a message in one buffer, and all its buffers have the same size. */
export interface BufferNeeds {
  /** The headers that a backend sends, or a whole response that Lua makes. */
  readonly message: number;
  /** The headers that filters add. A body may fill the rest of the buffer first, so this much is kept free. */
  readonly added: number;
}

export const NO_NEEDS: BufferNeeds = { message: 0, added: 0 };
/** For headers of unknown size, such as tokens and certificates. It is also the most that is kept free. */
export const LARGE_HEADERS = 16_384;

const DEFAULT_MESSAGE = 15_360;
const DEFAULT_RESERVE = 1024;
/** What the X-Forwarded headers leave of the default reserve. */
const DEFAULT_ADDED = 512;

export const addNeeds = (needs: BufferNeeds, { message = 0, added = 0 }: Partial<BufferNeeds>): BufferNeeds => ({
  message: Math.max(needs.message, message),
  added: needs.added + added,
});

/** Rounded up, so that routes with similar needs share a profile. Undefined if HAProxy's defaults suffice. */
export function exceedingDefaults({ message, added }: BufferNeeds): BufferNeeds | undefined {
  if (message <= DEFAULT_MESSAGE && added <= DEFAULT_ADDED) return undefined;
  return {
    message: 2 ** Math.ceil(Math.log2(Math.max(message, DEFAULT_MESSAGE))),
    added: added > DEFAULT_ADDED ? LARGE_HEADERS : 0,
  };
}

/** Lines of the global section. */
export function bufferLines(all: readonly BufferNeeds[]): string {
  if (all.length === 0) return '';
  const largest = (part: keyof BufferNeeds) => all.reduce((most, needs) => Math.max(most, needs[part]), 0);
  const reserve = Math.max(largest('added'), DEFAULT_RESERVE);
  // The extra space holds HAProxy's index of the headers.
  return `  tune.bufsize ${largest('message') + reserve + 1024}\n  tune.maxrewrite ${reserve}\n`;
}

/** A server starts no streams in an older tunnel, so that nodes authenticate again. Open streams go on. */
export const LIFETIME_MS = 3_600_000;
/** A tunnel without pings for this long is dead. */
export const SILENCE_MS = 60_000;
/** Unread bytes per stream and direction; enough for 50 MB/s at a round trip of 10 ms. */
export const WINDOW_BYTES = 512 * 1024;
export const MAX_FRAME_BYTES = 63 * 1024;
export const MAX_STREAMS = 1000;
/** A peer that lets more than this pile up unread loses its tunnel. */
export const MAX_UNSENT_BYTES = 64 * 1024 * 1024;

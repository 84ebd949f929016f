/**
 * For ws's `generateMask` on a TLS connection. Masks protect clear-text proxies from scripts in browsers. With this one
 * both ends skip a loop over every byte, which costs more than the encryption.
 */
export const zeroMask = (mask: Buffer): void => void mask.fill(0);

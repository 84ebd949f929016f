import { isIP } from 'node:net';
import type { Path } from '../../../../kube/schema/errors/field-error.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { addressNumber, addressText, looseAddress } from '../../../../lib/net/ip.ts';

/** Warns about IP forms that are allowed for compatibility but that programs parse differently (KEP-4858). */
export function warnOfIp(value: string, path: Path, found: string[], minor = baselineMinor): void {
  const canonical = looseAddress(value);
  if (canonical === undefined || canonical === value) return;
  const verdict = minor < 36 ? 'will be considered invalid in a future Kubernetes release' : 'is invalid';
  found.push(
    isIP(canonical) === 4
      ? `${path}: non-standard IP address ${quote(value)} ${verdict}: use ${quote(canonical)}`
      : `${path}: IPv6 address ${quote(value)} should be in RFC 5952 canonical format (${quote(canonical)})`,
  );
}

/** The same for a CIDR. */
export function warnOfCidr(value: string, path: Path, found: string[]): void {
  const [address = '', prefix = ''] = value.split('/');
  const base = looseAddress(address);
  const number = base === undefined ? undefined : addressNumber(base);
  if (base === undefined || number === undefined) return;
  const width = isIP(base) === 4 ? 32 : 128;
  // In an IPv4-mapped address, only the last 32 bits count.
  const inSix = width === 32 && address.includes(':');
  const length = Number(prefix) - (inSix ? 96 : 0);
  if (!/^[0-9]+$/.test(prefix) || length < 0 || length > width) return;
  const shift = BigInt(width - length);
  const network = addressText((number >> shift) << shift, width === 32 ? 'IPv4' : 'IPv6');
  const range = `${network}/${length}`;
  const before = found.length;
  if (network !== base) {
    const single = quote(`${base}/${width === 128 || inSix ? 128 : 32}`);
    found.push(
      `${path}: CIDR value ${quote(value)} is ambiguous in this context (should be ${quote(range)} or ${single}?)`,
    );
  }
  if ((width === 32 && base !== address) || prefix !== String(Number(prefix))) {
    found.push(`${path}: non-standard CIDR value ${quote(value)} is invalid: use ${quote(range)}`);
  }
  if (found.length === before && width === 128 && range !== value) {
    found.push(`${path}: IPv6 CIDR value ${quote(value)} should be in RFC 5952 canonical format (${quote(range)})`);
  }
}

/** Applies `warnOfIp` or `warnOfCidr` to a list, which may be long. */
export function* warnOfEach(
  warn: typeof warnOfIp,
  values: readonly string[] | undefined,
  path: Path,
  found: string[],
  minor = baselineMinor,
): Steps<void> {
  for (const [i, value] of (values ?? []).entries()) {
    warn(value, path.index(i), found, minor);
    yield;
  }
}

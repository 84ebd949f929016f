// The proxy, its exceptions and further CAs. They are variables and no flags, since every user can read a command line. No I/O.
import { messageOf } from '../../lib/errors/message-of.ts';
import { CA_VARIABLES, certificatesIn } from '../../lib/net/proxy/trust.ts';
import {
  PROXY_URL_VARIABLES,
  PROXY_VARIABLES,
  parseProxyUrl,
  proxyVariablesIn,
  type Variables,
  withoutLogin,
} from '../../lib/net/proxy/variables.ts';

export const PROXY_SETTINGS: readonly string[] = [...PROXY_VARIABLES, ...CA_VARIABLES];

/** By variable. For one that names a file, the value is its certificates. An empty value has been removed. */
export type ProxySettings = Readonly<Record<string, string>>;

export interface CaSource {
  read(file: string): string;
  /** Those that are trusted anyway. A copy would keep one trusted after its withdrawal. */
  known(): readonly string[];
  warn(message: string): void;
}

/** Has no key for a variable that is not set. Throws a ConfigurationError for an invalid proxy. */
export function proxySettingsIn(env: Variables, cas: CaSource): ProxySettings {
  const settings = proxyVariablesIn(env);
  // apt needs the scheme.
  for (const name of PROXY_URL_VARIABLES)
    if (settings[name]) settings[name] = parseProxyUrl(name, settings[name]).href.replace(/\/$/, '');
  for (const name of CA_VARIABLES) {
    const file = env[name];
    try {
      if (file !== undefined) settings[name] = file && furtherCasIn(file, cas);
    } catch (error) {
      // Node.js and Go do not fail either.
      cas.warn(`${name} is not used: ${messageOf(error)}.`);
    }
  }
  return settings;
}

function furtherCasIn(file: string, cas: CaSource): string {
  const found = certificatesIn(cas.read(file));
  if (found.length === 0) throw new Error(`${file} has no PEM certificate`);
  const known = new Set(cas.known());
  return found.filter((one) => !known.has(one)).join('');
}

export const furtherCas = (settings: ProxySettings): string => CA_VARIABLES.map((name) => settings[name]).join('');

/** The values as they may be shown. */
export const describeProxySettings = (settings: ProxySettings = {}): [name: string, value: string][] =>
  PROXY_SETTINGS.filter((name) => settings[name]).map((name) => {
    const value = settings[name] ?? '';
    const count = certificatesIn(value).length;
    if (count > 0) return [name, count === 1 ? '1 CA' : `${count} CAs`];
    return [name, value.includes('@') ? `${withoutLogin(value)} with a login` : value];
  });

/** /statusz and /flagz. https://kubernetes.io/docs/reference/instrumentation/zpages/ */
import { stringify } from 'yaml';
import { gitVersion, type Minor, minorVersion } from '../../../lib/kubernetes-version.ts';
import { skiffBuild } from '../../../lib/version.ts';
import { errors } from '../../api/machinery/errors.ts';
import { formatTime } from '../../schema/scalars/time.ts';
import { clauseMatches, parseAccept } from '../http/accept.ts';
import { type Flags, type InspectedComponent, type Page, servedZPages, textPage, type ZPagePath } from './pages.ts';

const GROUP = 'config.k8s.io';
const TEXT = 'text/plain';
const JSON_TYPE = 'application/json';
const YAML_TYPE = 'application/yaml';
/** Kubernetes' text, which tells scripts to use the structured forms. */
const WARNING =
  'Warning: This endpoint is not meant to be machine parseable, has no formatting compatibility guarantees and is for debugging purposes only.';

/** Milliseconds since the epoch. */
interface Uptime {
  readonly startedAt: number;
  readonly now: number;
}

interface Content {
  readonly lines: readonly string[];
  readonly fields: object;
}

export function renderZPage(
  path: ZPagePath,
  accept: string | undefined,
  component: InspectedComponent,
  uptime: Uptime,
): Page {
  const [name, kind] = path === '/flagz' ? ['flagz', 'Flagz'] : ['statusz', 'Statusz'];
  const offer = structuredForms(component.minor);
  const format = chooseFormat(accept, kind, offer);
  if (!format && offer.types.length === 0) return textPage(406, `media type not acceptable, must be: ${TEXT}\n`);
  if (!format) return encode(406, JSON_TYPE, errors.notAcceptable([...offer.types, TEXT]).status);
  const { lines, fields } = path === '/flagz' ? flagz(component.flags?.() ?? {}) : statusz(component, uptime);
  if (format.type === TEXT) return textPage(200, ['', `${component.name} ${name}`, WARNING, ...lines, ''].join('\n'));
  const object = { kind, apiVersion: `${GROUP}/${format.version}`, metadata: { name: component.name }, ...fields };
  const warning = `299 - "This version of the ${name} endpoint is deprecated. Please use a newer version."`;
  const type = `${format.type};g=${GROUP};v=${format.version};as=${kind}`;
  return encode(200, type, object, format.version === offer.versions.at(-1) ? {} : { warning });
}

interface Offer {
  readonly types: readonly string[];
  /** All but the last are deprecated. */
  readonly versions: readonly string[];
}

function structuredForms(minor: Minor): Offer {
  if (minor >= 36) return { types: [JSON_TYPE, YAML_TYPE], versions: ['v1alpha1', 'v1beta1'] };
  return minor === 35 ? { types: [JSON_TYPE], versions: ['v1alpha1'] } : { types: [], versions: [] };
}

/** A structured form must be asked for with its group, version and kind, and the text without them. */
function chooseFormat(accept: string | undefined, kind: string, { types, versions }: Offer) {
  for (const clause of parseAccept(accept?.trim() || TEXT)) {
    const [group, version, as] = ['g', 'v', 'as'].map((name) => clause.parameters.get(name));
    const isKnown = group === GROUP && as === kind && versions.some((one) => one === version);
    const candidates = (group ?? version ?? as) === undefined ? [TEXT] : isKnown ? types : [];
    const type = candidates.find((one) => clauseMatches(clause, one));
    if (type) return { type, version };
  }
  return undefined;
}

const encode = (status: number, type: string, value: object, headers: Page['headers'] = {}): Page => ({
  status,
  headers: { 'content-type': type, ...headers },
  body: Buffer.from(
    type.startsWith(YAML_TYPE)
      ? stringify(value, { version: '1.1', sortMapEntries: true, indentSeq: false, lineWidth: 0 })
      : `${JSON.stringify(value)}\n`,
  ),
});

/** A login, a query or a fragment of a URL. The whole value is hidden, because a password can hold any separator. */
const mayHoldCredentials = (value: string): boolean =>
  value.includes('@') || (value.includes('/') && /[?#]/.test(value));

function flagz(given: Flags): Content {
  const flags = Object.entries(given)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => [name, mayHoldCredentials(value) ? 'CLASSIFIED' : value] as const);
  return {
    lines: flags.map(([name, value]) => `${name}=${value.replaceAll('\n', '\\n')}`),
    fields: flags.length > 0 ? { flags: Object.fromEntries(flags) } : {},
  };
}

const API_ROOTS = ['/', '/api', '/apis', '/openapi', '/openid', '/.well-known'];

function statusz(component: InspectedComponent, { startedAt, now }: Uptime): Content {
  const roots = [...component.paths, ...servedZPages(component)].map((path) => `/${path.split('/')[1]}`);
  const paths = [...new Set(roots)].filter((root) => !API_ROOTS.includes(root)).sort();
  const seconds = Math.max(0, Math.floor((now - startedAt) / 1000));
  const twoDigits = (count: number) => String(Math.floor(count) % 60).padStart(2, '0');
  const fields = {
    startTime: formatTime(startedAt),
    uptimeSeconds: seconds,
    // Clients require the field. It is empty in /version too.
    goVersion: '',
    binaryVersion: gitVersion(component.minor).slice(1),
    emulationVersion: minorVersion(component.minor),
    paths,
  };
  const lines = [
    '',
    `Started: ${fields.startTime}`,
    `Up: ${Math.floor(seconds / 3600)} hr ${twoDigits(seconds / 60)} min ${twoDigits(seconds)} sec`,
    `Skiff version: ${skiffBuild}`,
    `Node.js version: ${process.version}`,
    `Binary version: ${fields.binaryVersion}`,
    `Emulation version: ${fields.emulationVersion}`,
    `Paths: ${paths.join(' ')}`,
  ];
  return { lines, fields };
}

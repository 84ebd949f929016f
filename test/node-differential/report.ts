/** Parses what image/run.sh and image/respond.sh write. */

import { jsonParse } from '../../src/lib/json-parse.ts';

export type Facts = Record<string, string>;

/** Undoes the escapes of /proc/self/mountinfo. */
const unescaped = (path: string) =>
  path.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));

function mountFacts(text: string): Facts {
  const facts: Facts = {};
  for (const line of text.split('\n').filter(Boolean)) {
    const [own = '', shared = ''] = line.split(' - ');
    const [, , , , point = '', options, ...peers] = own.split(' ');
    const [type, , more = ''] = shared.split(' ');
    const size = type === 'tmpfs' ? (/size=\w+/.exec(more)?.[0] ?? '') : '';
    const key = `mount ${unescaped(point)}`;
    const fact = [type, options, size, ...peers.map((peer) => peer.split(':')[0])].filter(Boolean).join(' ');
    facts[key] = facts[key] ? `${facts[key]}; ${fact}` : fact;
  }
  return facts;
}

/** A token's audiences and lifetime. */
function describeToken(payload: string): string {
  const { aud, exp, iat, sub }: Record<string, unknown> = jsonParse(Buffer.from(payload, 'base64url').toString());
  return `TOKEN(${sub} ${aud} ${Number(exp) - Number(iat)})`;
}

function contentFacts(text: string): Facts {
  const [, ...parts] = `\n${text}`.split(/\n==> (.*) <==\n/);
  const facts: Facts = {};
  for (let i = 0; i < parts.length; i += 2)
    facts[`content ${parts[i]}`] = (parts[i + 1] ?? '')
      .replace(/^eyJ[\w-]+\.(eyJ[\w-]+)\.[\w-]+$/, (_, payload) => describeToken(payload))
      // Kubernetes writes the options in a random order.
      .replace(/^options (.*)$/m, (_, options) => `options ${options.split(' ').sort().join(' ')}`)
      .replace(/-----BEGIN CERTIFICATE-----[^-]+-/g, 'CERTIFICATE');
  return facts;
}

function pairs(prefix: string, entries: readonly string[], separator: RegExp): Facts {
  const facts: Facts = {};
  for (const entry of entries.filter(Boolean)) {
    const { index = entry.length, 0: found = '' } = separator.exec(entry) ?? {};
    facts[`${prefix} ${entry.slice(0, index)}`] = entry.slice(index + found.length).trimEnd();
  }
  return facts;
}

/** The facts of a container's latest report, the requests that it has served, and whether it got SIGTERM. */
export function parseOutput(output: string): Facts {
  const requests = output.match(/request <>.*\n/g) ?? [];
  const text = output.replace(/request <>.*\n/g, '').replaceAll('^I', '\t');
  const facts: Facts = {};
  for (const request of requests) {
    const [, first, ...headers] = request.trimEnd().split('<>');
    facts[`served ${[first, ...headers.sort()].join('|')}`] = 'yes';
  }
  if (/^terminated$/m.test(text)) facts.signalled = 'yes';
  const report = text.match(/== arguments\n[\s\S]*?\n== end\n/g)?.at(-1);
  if (!report) return facts;
  const section = (name: string, next: string) =>
    report.slice(report.indexOf(`== ${name}\n`) + name.length + 4, report.indexOf(`\n== ${next}\n`));
  return {
    ...facts,
    arguments: section('arguments', 'variables'),
    ...pairs(
      'variable',
      section('variables', 'process')
        .split('^@')
        .map((entry) => entry && `${entry}$`),
      /=/,
    ),
    ...pairs('process', section('process', 'kernel').split('\n'), /:\s*|\s{2,}/),
    ...pairs('kernel', section('kernel', 'mounts').split('\n'), /: /),
    ...mountFacts(section('mounts', 'files')),
    ...pairs(
      'file',
      section('files', 'sums')
        .split('\n')
        .map((line) => line.replace(/\|[^|]*?( -> [^|]*)?$/, '$1')),
      /\|/,
    ),
    ...pairs(
      'sum',
      section('sums', 'contents')
        .split('\n')
        .map((line) => line.replace(/^(\w+) {2}(.*)/, '$2|$1')),
      /\|/,
    ),
    ...contentFacts(section('contents', 'end')),
  };
}

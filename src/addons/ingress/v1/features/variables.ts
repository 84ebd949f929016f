import type { Parsed } from '../../model/key-pair.ts';
import type { RequestVariable, Template } from '../../model/model.ts';

const VARIABLES = new Map<string, RequestVariable>([
  ['scheme', 'scheme'],
  ['pass_access_scheme', 'scheme'],
  ['host', 'host'],
  ['http_host', 'authority'],
  ['best_http_host', 'authority'],
  ['request_method', 'method'],
  ['request_uri', 'uri'],
  ['escaped_request_uri', 'escapedUri'],
  ['uri', 'path'],
  ['args', 'query'],
  ['query_string', 'query'],
  ['remote_addr', 'clientAddress'],
]);

/** Reads text with nginx's variables, such as $host or ${http_x_name}. */
export function parseVariables(text: string): Parsed<Template> {
  const template: Template[number][] = [];
  for (const [index, part] of text.split(/\$(\{\w+\}|\w*)/).entries()) {
    const name = part.replace(/[{}]/g, '').toLowerCase();
    const variable = VARIABLES.get(name);
    if (index % 2 === 0) template.push(part);
    else if (variable) template.push({ variable });
    else if (/^http_./.test(name)) template.push({ header: name.slice(5).replaceAll('_', '-') });
    else {
      const known = [...VARIABLES.keys(), 'http_NAME'].map((one) => `$${one}`).join(', ');
      return { error: `the variable $${name.slice(0, 50)} is not supported; use ${known}` };
    }
  }
  return { value: template.filter((part) => part !== '') };
}

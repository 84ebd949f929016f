import { Parser } from 'htmlparser2';
import { ownText } from '../../../lib/own-text.ts';
import { elementPath } from './element-path.ts';

const MAX_DEPTH = 16;
/** Limit on one element's text. The end is kept, since a program's error message is there. */
const MAX_TEXT = 4096;

export class MalformedXmlError extends Error {}

/**
 * Reports each element as it ends, with its path, such as "scheduler_request/result/name", and its own text. No tree is
 * built, and neither entities nor DTDs are interpreted. BOINC's XML is not always well-formed, so the parser is lenient.
 */
export class ElementReader {
  readonly #parser: Parser;

  constructor(onElement: (path: string, text: string) => void) {
    const open: string[] = [];
    let text = '';
    this.#parser = new Parser(
      {
        onopentagname(name) {
          if (open.length === MAX_DEPTH || name.length > 256)
            throw new MalformedXmlError('the XML is nested too deeply');
          open.push(elementPath(open.at(-1), name));
          text = '';
        },
        ontext(more) {
          text += more;
          if (text.length > MAX_TEXT) text = text.slice(-MAX_TEXT);
        },
        onclosetag() {
          onElement(open.pop() ?? '', ownText(text.trim()));
          text = '';
        },
      },
      { xmlMode: true, decodeEntities: false },
    );
  }

  /** An element that is never closed is never reported. */
  write(chunk: Buffer): void {
    this.#parser.write(chunk.toString('latin1'));
  }
}

/** An element's text as a number that is not negative; 0 if it is none. */
export const amountOf = (text: string): number =>
  Number(text) > 0 ? Math.min(Number(text), Number.MAX_SAFE_INTEGER) : 0;

/** Markup, which `element` does not escape. */
export interface Xml {
  readonly markup: string;
}

type Content = string | number | readonly (Xml | false | undefined)[];

export const escapeXml = (text: string): string =>
  text.replace(/[<>&"]/g, (character) => `&#${character.charCodeAt(0)};`);

/** Each tag of a parent is on a line of its own, because parts of the client read line by line. */
export function element(name: string, content: Content): Xml {
  if (typeof content !== 'object') return { markup: `<${name}>${escapeXml(String(content))}</${name}>\n` };
  let markup = `<${name}>\n`;
  for (const child of content) if (child) markup += child.markup;
  return { markup: `${markup}</${name}>\n` };
}

/** One element for each field. `true` is an empty element, and `false` none. */
export function fields(values: Readonly<Record<string, string | number | boolean | undefined>>): Xml {
  let markup = '';
  for (const [name, value] of Object.entries(values)) {
    if (value === true) markup += `<${name}/>\n`;
    else if (value !== false && value !== undefined) markup += element(name, value).markup;
  }
  return { markup };
}

import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { addons } from './catalog.ts';
import { addonClis } from './cli-catalog.ts';

test("lists exactly the catalogue's add-ons that have a cli.ts", () => {
  const withCli = addons.filter(({ name }) => existsSync(new URL(`${name}/cli.ts`, import.meta.url)));
  expect(addonClis.map(({ name }) => name)).toEqual(withCli.map(({ name }) => name));
});

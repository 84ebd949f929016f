import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { findProgram } from '../../../../src/lib/process/find-program.ts';
import { needs } from '../../needs.ts';
import type { NetworkNamespace } from '../network-namespace.ts';

/** Starts the Chromium on PATH, in a network namespace if one is given. It contacts nothing by itself. */
export async function launchChromium(namespace?: NetworkNamespace): Promise<Browser> {
  needs("whyNoProgram('chromium')");
  const program = findProgram('chromium');
  if (!program) throw new Error('chromium is not installed: run "sh scripts/install.sh test"');
  const directory = mkdtempSync(join(tmpdir(), 'skiff-chromium-'));
  const wrapper = join(directory, 'chromium');
  const enter = namespace ? `nsenter --net=/run/netns/${namespace.name} --` : '';
  writeFileSync(wrapper, `#!/bin/sh\nexec ${enter} ${program} "$@"\n`, { mode: 0o755 });
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--no-proxy-server',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
  ];
  return chromium.launch({ executablePath: wrapper, args }).finally(() => rmSync(directory, { recursive: true }));
}

/** A running `skiff dashboard --no-open`. */
export class DashboardProcess {
  readonly #child: ChildProcess;
  #output = '';
  #used = 0;

  constructor(child: ChildProcess) {
    this.#child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk) => {
        this.#output += chunk;
        child.emit('output');
      });
    }
    child.once('close', () => child.emit('output'));
  }

  /** The next login URL that it prints. */
  async loginUrl(): Promise<string> {
    for (;;) {
      const url = this.#output.match(/http:\S+(?=\n)/g)?.[this.#used];
      if (url) return url;
      if (this.#child.exitCode !== null) throw new Error(`skiff dashboard exited: ${this.#output}`);
      await once(this.#child, 'output');
    }
  }

  /** Signs in with a new browser profile. `errors` collects exceptions and violations of the CSP. */
  async signIn(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
    const page = await browser.newPage({ viewport: { width: 1360, height: 860 }, ...options });
    const errors: string[] = [];
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error.stack ?? error.message));
    page.on('console', (message) => {
      const network = /^(Failed to load resource|WebSocket connection)/.test(message.text());
      if (message.type() === 'error' && !network) errors.push(message.text());
    });
    const lost: string[] = [];
    page.on('requestfailed', (request) => lost.push(`${request.url()}: ${request.failure()?.errorText}`));
    await page.goto(await this.loginUrl());
    this.#used++;
    await page.waitForURL(/\/c\//).catch(async (cause: unknown) => {
      throw new Error(['cannot sign in', await page.textContent('body'), ...errors, ...lost].join('\n'), { cause });
    });
    return { page, errors, home: page.url() };
  }

  /** Resolves with the exit code. */
  async stop(): Promise<number | null> {
    if (this.#child.kill('SIGINT')) await once(this.#child, 'exit');
    return this.#child.exitCode;
  }
}

export interface Tab {
  readonly page: Page;
  readonly errors: string[];
  /** The URL of the overview. */
  readonly home: string;
}

/** The serious and critical findings of axe-core on the page as it is now. */
export async function accessibilityViolations(page: Page): Promise<string[]> {
  if (!(await page.evaluate('"axe" in window'))) {
    await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  }
  return page.evaluate(`axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => [location.pathname, id, html, failureSummary].join(' '))))`);
}

/** The gzipped size of the scripts that the page has loaded from this checkout's build. */
export async function loadedScriptBytes(page: Page): Promise<number> {
  const urls = await page.evaluate<string[]>('performance.getEntriesByType("resource").map(({ name }) => name)');
  const files = urls
    .flatMap((url) => /[^/]+\.js$/.exec(url) ?? [])
    .map((name) => join(import.meta.dirname, '../../../../dist/dashboard', name));
  return files.reduce((sum, file) => sum + gzipSync(readFileSync(file)).length, 0);
}

export const see = (page: Page, text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();

/** Clicks the button of the open dialog, or else of the page. */
export const click = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().click();

export async function typeManifest(page: Page, text: string): Promise<void> {
  await page.getByRole('textbox', { name: 'YAML' }).click();
  await page.keyboard.press('Control+a');
  await page.keyboard.insertText(text);
}

/** Replaces text in the editor. It uses the search, because lines out of view are not in the DOM. */
export async function replaceText(page: Page, from: string, to: string): Promise<void> {
  await page.getByRole('button', { name: 'Review changes' }).waitFor();
  await page.getByRole('textbox', { name: 'YAML' }).press('Control+f');
  await page.keyboard.type(from);
  await page.keyboard.press('Enter');
  await page.keyboard.press('Escape');
  await page.keyboard.insertText(to);
}

export async function applyChanges(page: Page): Promise<void> {
  await click(page, 'Review changes');
  await click(page, 'Apply');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

/** Calls to a child process, as lines of JSON on its standard input and output. */

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

/** In the child. It exits when its parent does. */
export function serve<Request, Reply>(handle: (request: Request) => Promise<Reply>): void {
  createInterface({ input: process.stdin })
    .on('line', async (line) => console.log(JSON.stringify(await handle(JSON.parse(line)))))
    .on('close', () => process.exit());
}

/** In the parent. Calls must not overlap. */
export class Child<Request, Reply> {
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #exited: Promise<unknown>;

  constructor(child: ChildProcessWithoutNullStreams) {
    this.#process = child;
    this.#exited = once(child, 'exit');
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    child.stdin.on('error', () => {});
    child.stderr.on('data', (chunk) => process.stderr.write(chunk));
  }

  async call(request: Request): Promise<Reply> {
    this.#process.stdin.write(`${JSON.stringify(request)}\n`);
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`the process in ${this.#process.spawnargs[1]} has exited`);
    return JSON.parse(value);
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }
}

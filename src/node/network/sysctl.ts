import { access, constants, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../lib/errors/errno.ts';
import { stateFile } from '../../lib/fs/state-file.ts';
import { anyMapping, converted } from '../../lib/validate.ts';

function decode(json: object): Map<string, string> {
  const saved = new Map<string, string>();
  for (const [name, value] of Object.entries(json)) {
    // Validate the saved names, because they determine what is written under /proc/sys.
    if (/^net(\/\w[\w.-]*)+$/.test(name) && typeof value === 'string') saved.set(name, value);
  }
  return saved;
}

const savedFile = stateFile<Map<string, string>, Record<string, string>>({
  schema: { content: converted(anyMapping, decode) },
  durability: 'unsynced',
  onDamage: 'discard',
});

/** Sysctls that Skiff changes. Their previous values are kept in a file, so that teardown works after a crash. */
export class Sysctls {
  readonly #file: string;
  readonly #root: string;

  /** `root` overrides /proc/sys in tests. Values that are restored by different rules need a `file` each. */
  constructor(stateDir: string, root = '/proc/sys', file = 'sysctls.json') {
    this.#file = join(stateDir, file);
    this.#root = root;
  }

  /** `name` has slashes: "net/ipv4/ip_forward". */
  async get(name: string): Promise<string> {
    return (await readFile(join(this.#root, name), 'utf8')).trim();
  }

  /** Saves the previous values first. */
  async set(settings: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, value] of Object.entries(settings)) {
      const current = await this.get(name);
      if (current === value) continue;
      savedFile.write(this.#file, { [name]: current, ...Object.fromEntries(await this.saved()) });
      await this.write(name, value);
    }
  }

  requireWritable(name: string): Promise<void> {
    return access(join(this.#root, name), constants.W_OK);
  }

  /** Does not save the previous value. */
  write(name: string, value: string): Promise<void> {
    return writeFile(join(this.#root, name), value);
  }

  /** Puts back the values from before the first `set`. */
  async restore(): Promise<void> {
    // An interface may be gone by now.
    for (const [name, value] of await this.saved()) await this.write(name, value).catch(ignoreErrno('ENOENT'));
    await this.forget();
  }

  forget(): Promise<void> {
    return rm(this.#file, { force: true });
  }

  async saved(): Promise<Map<string, string>> {
    return savedFile.read(this.#file) ?? new Map();
  }
}

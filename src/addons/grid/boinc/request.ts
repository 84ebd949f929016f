import { platformOfBoinc } from '../api/platforms.ts';
import type { Host } from '../core/match.ts';
import { ElementReader } from './xml.ts';

/** Limit per list. A client reports the rest in its next request. */
const MAX_ENTRIES = 2048;
const MAX_PLATFORMS = 16;
const MAX_CPUS = 256;
const MAX_NAME = 128;
const MAX_MESSAGE = 300;
/** The client's RESULT_FILES_UPLOADED. */
const UPLOADED = '5';

export interface Report {
  readonly name: string;
  /** Undefined if the task succeeded. */
  readonly error: string | undefined;
}

/** Makes a volunteer's text safe to store and to print on a terminal. Keeps its end. */
export function printable(text: string): string {
  const plain = text.replace(/[^!-~]+/g, ' ').trim();
  return plain.length > MAX_MESSAGE ? `...${plain.slice(3 - MAX_MESSAGE)}` : plain;
}

/** The client wraps its own message and the program's stderr in tags inside CDATA. */
const errorText = (stderr: string) => printable(stderr.replace(/<\/?(message|stderr_txt)>/g, ' '));

const amount = (text: string) => (Number(text) > 0 ? Math.min(Number(text), Number.MAX_SAFE_INTEGER) : 0);

/** What Skiff uses of a scheduler request. Nothing in it is trusted. */
export class SchedulerRequest {
  authenticator = '';
  /** 0 until the server has assigned one. */
  hostId = 0;
  wantedSeconds = 0;
  idleCpus = 0;
  hasCodeSigningKey = false;
  /** The root element has ended. */
  complete = false;
  readonly boincPlatforms: string[] = [];
  readonly reports: Report[] = [];
  /** The names of the tasks that the client holds and does not report yet. */
  readonly held = new Set<string>();
  readonly stickyFiles: string[] = [];
  #cpus = 0;
  #memory = 0;
  #memoryShare = 1;
  #disk = 0;
  #report = { name: '', state: '', status: '', stderr: '' };
  readonly #reader = new ElementReader((path, text) => this.#read(path, text));

  write(chunk: Buffer): void {
    this.#reader.write(chunk);
  }

  get host(): Host {
    const platforms = this.boincPlatforms.flatMap((name) => platformOfBoinc(name) ?? []);
    return { platforms, cpus: this.#cpus, memory: this.#memory * this.#memoryShare, disk: this.#disk };
  }

  #read(path: string, text: string): void {
    switch (path) {
      case 'scheduler_request':
        this.complete = true;
        break;
      case 'scheduler_request/authenticator':
        this.authenticator ||= text;
        break;
      case 'scheduler_request/hostid':
        this.hostId = /^\d{1,10}$/.test(text) ? Number(text) : 0;
        break;
      case 'scheduler_request/cpu_req_secs':
        this.wantedSeconds = amount(text);
        break;
      case 'scheduler_request/cpu_req_instances':
        this.idleCpus = amount(text);
        break;
      case 'scheduler_request/code_sign_key':
        this.hasCodeSigningKey = true;
        break;
      case 'scheduler_request/platform_name':
      case 'scheduler_request/alt_platform/name':
        if (this.boincPlatforms.length < MAX_PLATFORMS) this.boincPlatforms.push(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/host_info/p_ncpus':
        this.#cpus = Math.min(Math.floor(amount(text)), MAX_CPUS);
        break;
      case 'scheduler_request/host_info/m_nbytes':
        this.#memory = amount(text);
        break;
      case 'scheduler_request/host_info/d_free':
        this.#disk = amount(text);
        break;
      case 'scheduler_request/working_global_preferences/global_preferences/ram_max_used_idle_pct':
        this.#memoryShare = Math.min(amount(text) / 100, 1) || 1;
        break;
      case 'scheduler_request/other_results/other_result/name':
        if (this.held.size < MAX_ENTRIES) this.held.add(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/file_info/name':
        if (this.stickyFiles.length < MAX_ENTRIES) this.stickyFiles.push(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/result/name':
        this.#report.name = text.slice(0, MAX_NAME);
        break;
      case 'scheduler_request/result/state':
        this.#report.state = text;
        break;
      case 'scheduler_request/result/exit_status':
        this.#report.status = text;
        break;
      case 'scheduler_request/result/stderr_out':
        this.#report.stderr = text;
        break;
      case 'scheduler_request/result':
        this.#addReport();
    }
  }

  #addReport(): void {
    const { name, state, status, stderr } = this.#report;
    this.#report = { name: '', state: '', status: '', stderr: '' };
    if (this.reports.length === MAX_ENTRIES) return;
    const succeeded = state === UPLOADED && status === '0';
    this.reports.push({ name, error: succeeded ? undefined : errorText(stderr) || printable(`exit status ${status}`) });
  }
}

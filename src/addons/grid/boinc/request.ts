import { hash } from 'node:crypto';
import { platformOfBoinc } from '../api/platforms.ts';
import { MAX_TASK_FILES } from '../api/task-layout.ts';
import type { HostClaim } from '../core/hosts.ts';
import type { Host } from '../core/match.ts';
import { Coprocessors } from './coprocessors.ts';
import { amountOf, ElementReader } from './xml.ts';

/** Limit per list. A client reports the rest in its next request. */
const MAX_ENTRIES = 2048;
const MAX_PLATFORMS = 16;
const MAX_CPUS = 256;
const MAX_NAME = 128;
/** The client's RESULT_FILES_UPLOADED. */
const UPLOADED = '5';
const HOST_INFO = 'scheduler_request/host_info/';
const INSTALLATION = ['host_cpid', 'p_ncpus', 'p_vendor', 'p_model', 'os_name', 'os_version'];
const MACHINE = ['domain_name', 'ip_addr', 'os_name', 'p_model', 'm_nbytes'];
const TRAITS = new Set([...INSTALLATION, ...MACHINE].map((name) => HOST_INFO + name));

export interface Report {
  readonly name: string;
  /** As the client sees it. The task may still have no output. */
  readonly succeeded: boolean;
  readonly status: string;
  readonly stderr: string;
  /** The files whose upload the server confirmed to the client. */
  readonly uploads: readonly string[];
}

/** An application version that the client keeps. `app` is a batch's UID. */
export interface AppVersion {
  readonly app: string;
  readonly platform: string;
  readonly version: number;
}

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
  readonly coprocessors = new Coprocessors();
  readonly reports: Report[] = [];
  /** The names of the tasks that the client holds and does not report yet. */
  readonly held = new Set<string>();
  readonly stickyFiles: string[] = [];
  readonly appVersions: AppVersion[] = [];
  /** The client's estimate of the seconds left, by task name. */
  readonly remaining = new Map<string, number>();
  /** The latest progress that a wrapper sent in a trickle message, by task name. */
  readonly fractions = new Map<string, { readonly time: number; readonly text: string }>();
  /** The client resends trickle messages until they are acknowledged. */
  hasTrickles = false;
  #appVersion = { app: '', platform: '', version: 0 };
  /** Of the estimate or trickle message that is being read. */
  #subject = { name: '', time: 0 };
  #sequence: number | undefined;
  #sharesMachine = false;
  readonly #traits = new Map<string, string>();
  readonly #uploads: string[] = [];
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
    return {
      platforms,
      cpus: this.#cpus,
      memory: this.#memory * this.#memoryShare,
      disk: this.#disk,
      gpus: this.coprocessors.list,
    };
  }

  get claim(): HostClaim {
    const trait = (name: string) => this.#traits.get(HOST_INFO + name) ?? '';
    const digest = (names: readonly string[]) =>
      hash('sha256', JSON.stringify(names.map(trait)), 'base64').slice(0, 22);
    return {
      id: this.hostId,
      sequence: this.#sequence,
      sharesMachine: this.#sharesMachine,
      installation: trait('host_cpid') && digest(INSTALLATION),
      machine: MACHINE.every(trait) ? digest(MACHINE) : '',
    };
  }

  #read(path: string, text: string): void {
    if (TRAITS.has(path)) this.#traits.set(path, text);
    this.coprocessors.read(path, text);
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
      case 'scheduler_request/rpc_seqno':
        this.#sequence = amountOf(text);
        break;
      case 'scheduler_request/allow_multiple_clients':
        this.#sharesMachine = text === '1';
        break;
      case 'scheduler_request/cpu_req_secs':
        this.wantedSeconds = amountOf(text);
        break;
      case 'scheduler_request/cpu_req_instances':
        this.idleCpus = amountOf(text);
        break;
      case 'scheduler_request/code_sign_key':
        this.hasCodeSigningKey = true;
        break;
      case 'scheduler_request/platform_name':
      case 'scheduler_request/alt_platform/name':
        if (this.boincPlatforms.length < MAX_PLATFORMS) this.boincPlatforms.push(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/host_info/p_ncpus':
        this.#cpus = Math.min(Math.floor(amountOf(text)), MAX_CPUS);
        break;
      case 'scheduler_request/host_info/m_nbytes':
        this.#memory = amountOf(text);
        break;
      case 'scheduler_request/host_info/d_free':
        this.#disk = amountOf(text);
        break;
      case 'scheduler_request/working_global_preferences/global_preferences/ram_max_used_idle_pct':
        this.#memoryShare = Math.min(amountOf(text) / 100, 1) || 1;
        break;
      case 'scheduler_request/other_results/other_result/name':
        if (this.held.size < MAX_ENTRIES) this.held.add(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/file_info/name':
        if (this.stickyFiles.length < MAX_ENTRIES) this.stickyFiles.push(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/app_versions/app_version/app_name':
        this.#appVersion.app = text.slice(0, MAX_NAME);
        break;
      case 'scheduler_request/app_versions/app_version/platform':
        this.#appVersion.platform = text.slice(0, MAX_NAME);
        break;
      case 'scheduler_request/app_versions/app_version/version_num':
        this.#appVersion.version = amountOf(text);
        break;
      case 'scheduler_request/app_versions/app_version':
        if (this.appVersions.length < MAX_ENTRIES) this.appVersions.push({ ...this.#appVersion });
        break;
      case 'scheduler_request/in_progress_results/ip_result/name':
      case 'scheduler_request/msg_from_host/result_name':
        this.#subject.name = text.slice(0, MAX_NAME);
        break;
      case 'scheduler_request/in_progress_results/ip_result/time_remaining':
        if (this.remaining.size < MAX_ENTRIES) this.remaining.set(this.#subject.name, amountOf(text));
        break;
      case 'scheduler_request/msg_from_host/time':
        this.#subject.time = amountOf(text);
        this.hasTrickles = true;
        break;
      case 'scheduler_request/msg_from_host/fraction_done':
        this.#addFraction(text);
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
      case 'scheduler_request/result/file_info/name':
        if (this.#uploads.length < MAX_TASK_FILES) this.#uploads.push(text.slice(0, MAX_NAME));
        break;
      case 'scheduler_request/result':
        this.#addReport();
    }
  }

  #addFraction(text: string): void {
    const { name, time } = this.#subject;
    if (this.fractions.size < MAX_ENTRIES && time >= (this.fractions.get(name)?.time ?? 0))
      this.fractions.set(name, { time, text: text.slice(0, MAX_NAME) });
  }

  #addReport(): void {
    const { name, state, status, stderr } = this.#report;
    this.#report = { name: '', state: '', status: '', stderr: '' };
    const uploads = this.#uploads.splice(0);
    if (this.reports.length === MAX_ENTRIES) return;
    const succeeded = state === UPLOADED && status === '0';
    this.reports.push({ name, succeeded, status, stderr, uploads });
  }
}

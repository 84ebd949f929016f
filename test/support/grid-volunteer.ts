import { Agent, type RequestOptions, request } from 'node:http';

export interface Reply {
  readonly status: number;
  readonly body: Buffer;
}

export interface SentTask {
  readonly name: string;
  readonly inputUrl: string;
  readonly uploadUrl: string;
}

export interface RpcOptions {
  /** Seconds of work to ask for. */
  readonly seconds?: number;
  /** Tasks to report, with the stderr of those that failed. */
  readonly reports?: readonly {
    readonly name: string;
    readonly error?: string;
    readonly stderr?: string;
    readonly status?: number;
  }[];
}

const agent = new Agent({ keepAlive: true });

export function httpCall(url: string, body?: string | Buffer, options: RequestOptions = {}): Promise<Reply> {
  return new Promise((resolve, reject) => {
    request(url, { agent, method: body === undefined ? 'GET' : 'POST', ...options }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks) }));
    })
      .on('error', reject)
      .end(body);
  });
}

export const uploadHeader = (name: string, size: number): string =>
  `<data_server_request>\n<file_upload>\n<file_info>\n<name>${name}</name>\n</file_info>\n<nbytes>${size}</nbytes>\n<offset>0</offset>\n<data>\n`;

const filler = (count: number) =>
  Array.from({ length: count }, (_, i) => `    <unused_setting_${i}>1000.000000</unused_setting_${i}>\n`).join('');

/** Elements that the server skips. They give a request the stock client's size: 160 elements in 8.5 KB. */
const [PREFERENCES, STATISTICS, HARDWARE] = [
  filler(45),
  filler(65),
  `${filler(35)}<p_features>${'sse4_2 '.repeat(130)}</p_features>`,
];

/** One host of an account, speaking BOINC's protocol over plain HTTP. For tests and the benchmark. */
export class Volunteer {
  readonly url: string;
  readonly key: string;
  hostId = 0;
  sequence = 0;
  /** More elements of host_info, and of the request. */
  extra = { host: '', request: '' };
  readonly #uploaded = new Set<string>();
  host = { platform: 'x86_64-pc-linux-gnu', cpus: 4, memory: 2 ** 33, disk: 2 ** 36 };
  /** Received and not reported. */
  readonly held = new Set<string>();
  lastReply = '';

  constructor(url: string, key: string) {
    this.url = url;
    this.key = key;
  }

  requestXml({ seconds = 0, reports = [] }: RpcOptions): string {
    const { platform, cpus, memory, disk } = this.host;
    const results = reports.map(
      ({ name, error, stderr = error, status = error ? 1 : 0 }) => `<result>
  <name>${name}</name><exit_status>${status}</exit_status><state>${status ? 3 : 5}</state>
  ${this.#uploaded.delete(name) ? `<file_info><name>${name}</name></file_info>` : ''}
  <stderr_out><core_client_version>7.20.5</core_client_version><![CDATA[\n<stderr_txt>\n${stderr ?? ''}\n</stderr_txt>\n]]></stderr_out>
</result>\n`,
    );
    const others = [...this.held].map((name) => `<other_result><name>${name}</name></other_result>\n`);
    return `<scheduler_request>
<authenticator>${this.key}</authenticator>
<hostid>${this.hostId}</hostid>
<rpc_seqno>${this.sequence++}</rpc_seqno>${this.extra.request}
<cpu_req_secs>${seconds}</cpu_req_secs>
<platform_name>${platform}</platform_name>
${this.lastReply && '<code_sign_key>1024</code_sign_key>'}
<working_global_preferences><global_preferences>
${PREFERENCES}<ram_max_used_idle_pct>90.000000</ram_max_used_idle_pct>
</global_preferences></working_global_preferences>
<time_stats>\n${STATISTICS}</time_stats>
<host_info>${HARDWARE}${this.extra.host}<p_ncpus>${cpus}</p_ncpus><m_nbytes>${memory}</m_nbytes><d_free>${disk}</d_free></host_info>
${results.join('')}<other_results>${others.join('')}</other_results>
</scheduler_request>\n`;
  }

  async rpc(options: RpcOptions): Promise<SentTask[]> {
    for (const { name } of options.reports ?? []) this.held.delete(name);
    const { status, body } = await httpCall(`${this.url}scheduler`, this.requestXml(options));
    const text = body.toString();
    if (status !== 200) throw new Error(`the scheduler answered ${status}: ${text}`);
    this.lastReply = text;
    if (text.includes('<hostid>')) this.sequence = 0;
    this.hostId = Number(/<hostid>(\d+)/.exec(text)?.[1] ?? this.hostId);
    const tasks = [...text.matchAll(/<name>([^<]+)<\/name>\n<upload_url>([^<]+)</g)].map(
      ([, name = '', uploadUrl = '']) => {
        const input = name.replace(/_task_(\d+)_\d+$/, '_input_$1');
        return { name, uploadUrl, inputUrl: uploadUrl.replace(/upload(?=\?)/, `files/${input}`) };
      },
    );
    for (const { name } of tasks) this.held.add(name);
    return tasks;
  }

  /** Returns the handler's reply. */
  async upload(
    { name, uploadUrl }: SentTask,
    output: string | Buffer,
    size = Buffer.byteLength(output),
  ): Promise<string> {
    const header = uploadHeader(name, size);
    const reply = (
      await httpCall(uploadUrl, Buffer.concat([Buffer.from(header), Buffer.from(output)]))
    ).body.toString();
    if (reply.includes('<status>0<')) this.#uploaded.add(name);
    return reply;
  }

  /** Asks for work, computes, uploads and reports until the server has none. Returns the number of tasks. */
  async work(compute: (input: Buffer) => string | Buffer, seconds = 3600): Promise<number> {
    let count = 0;
    for (
      let tasks = await this.rpc({ seconds });
      tasks.length > 0;
      tasks = await this.rpc({ seconds, reports: tasks })
    ) {
      for (const task of tasks) {
        const input = await httpCall(task.inputUrl);
        const reply = input.status === 200 ? await this.upload(task, compute(input.body)) : input.body.toString();
        if (!reply.includes('<status>0<')) throw new Error(`a transfer failed: ${reply}`);
      }
      count += tasks.length;
    }
    return count;
  }
}

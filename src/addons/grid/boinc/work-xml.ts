import { getOrCreate } from '../../../utils/collections/get-or-create.ts';
import type { BatchRun } from '../project/batch-run.ts';
import type { CodeSigner } from './signing.ts';
import { type Assignment, filesOf, taskName, unitName, type Wrapper, wrapperOf } from './task-files.ts';
import { element, fields, type Xml } from './xml.ts';

export interface Dispatch extends Assignment {
  /** The host's platform, by BOINC's name. */
  readonly platform: string;
  /** The batch's platform whose program it gets. */
  readonly program: string;
}

/** The speed assumed for every host, which converts BOINC's operation counts into seconds. */
const FLOPS = 1e9;
const VERSION = 100;

const signatures = new WeakMap<Wrapper, string>();

const reference = (name: string, path: string) =>
  element('file_ref', [fields({ file_name: name, open_name: path, copy_file: true })]);

/** A batch is a BOINC application. Only the wrapper belongs to it, because clients never delete an application's files. */
function application({ run, platform }: Dispatch, transferUrl: string, signer: CodeSigner): Xml[] {
  const wrapper = wrapperOf(run);
  const { name, bytes, md5 } = wrapper;
  const signature = getOrCreate(signatures, wrapper, () => signer.sign(md5));
  return [
    element('app', [fields({ name: run.uid, user_friendly_name: run.key })]),
    element('file_info', [
      fields({ name, download_url: `${transferUrl}/files/${name}`, nbytes: bytes.length, executable: true }),
      element('file_signature', `\n${signature}`),
    ]),
    element('app_version', [
      // From API version 6 on, control messages go through a file.
      fields({ app_name: run.uid, version_num: VERSION, api_version: '7.20.0', platform }),
      fields({ avg_ncpus: run.spec.cpus, flops: FLOPS }),
      element('file_ref', [fields({ file_name: name, main_program: true })]),
    ]),
  ];
}

function workunit(run: BatchRun, unit: number, references: readonly Xml[]): Xml {
  const { estimatedSeconds, deadlineSeconds, memory, disk } = run.needs;
  return element('workunit', [
    fields({
      name: unitName(run, unit),
      app_name: run.uid,
      rsc_fpops_est: estimatedSeconds * FLOPS,
      rsc_fpops_bound: deadlineSeconds * FLOPS,
      rsc_memory_bound: memory,
      rsc_disk_bound: disk,
    }),
    ...references,
  ]);
}

/** The elements of a scheduler reply that describe tasks. */
export function workXml(dispatches: readonly Dispatch[], transferUrl: string, signer: CodeSigner): Xml[] {
  const described = new Set<string>();
  const isNew = (name: string) => !described.has(name) && described.add(name);
  return dispatches.flatMap((dispatch) => {
    const { run, task, platform, program } = dispatch;
    const name = taskName(run, task);
    const files = filesOf(run, task.unit, program);
    const downloads = files
      .filter((file) => isNew(file.name))
      .map(({ name, file, common }) => {
        const download_url = `${transferUrl}/files/${name}`;
        return element('file_info', [
          fields({ name, download_url, nbytes: file.size, md5_cksum: file.md5, sticky: common }),
        ]);
      });
    const deadline = Math.floor(task.deadline / 1000);
    return [
      ...(isNew(run.uid) ? application(dispatch, transferUrl, signer) : []),
      ...downloads,
      element('file_info', [fields({ name, upload_url: `${transferUrl}/upload`, max_nbytes: run.maxOutputBytes })]),
      workunit(
        run,
        task.unit,
        files.map((file) => reference(file.name, file.path)),
      ),
      element('result', [
        fields({ name, wu_name: unitName(run, task.unit), report_deadline: deadline, report_immediately: true }),
        fields({ platform, version_num: VERSION }),
        reference(name, 'output'),
      ]),
    ];
  });
}

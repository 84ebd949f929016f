import { conditionsSchema, defineCrd, schema } from '../../../kube/component-base/crd-schema.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { batches, MAX_INPUTS, QUANTITY_PATTERN } from './batch.ts';
import { MAX_SHARED_FILES, PLAIN_NAME_PATTERN, RESERVED_NAME_PATTERN } from './endpoints.ts';
import { ANY_PLATFORM, hasShell, platforms } from './platforms.ts';
import { MAX_TASK_FILES } from './task-layout.ts';

const { string, integer, list, object, rules } = schema;
const MAX_SECONDS = 90 * 86_400;

const count = (description: string, value: number, minimum: number, maximum: number) =>
  integer(description, { default: value, minimum, maximum });
const bytes = (description: string, value: string) =>
  string(description, { default: value, pattern: QUANTITY_PATTERN, maxLength: 8 });
const tolerance = (description: string, more: JsonObject = {}) => ({
  type: 'number',
  description,
  default: 0,
  minimum: 0,
  ...more,
});

const fileName = (description: string, more: JsonObject = {}) =>
  string(description, { pattern: PLAIN_NAME_PATTERN, maxLength: 100, ...more });

/** Printable ASCII that survives the client's command line, and its state file, which it writes without escaping. */
const BOINC_ARGUMENT = String.raw`^[ !#-%\x27-;=?-~]*[ !#-%\x27-;=?-\[\]-~]$`;

const taskFiles = (description: string) => list(description, fileName(''), { minItems: 1, maxItems: MAX_TASK_FILES });

const fixedFields = {
  platforms: list(
    'The platforms that have a program.',
    { ...schema.enum('', platforms), maxLength: 20 },
    {
      minItems: 1,
      maxItems: platforms.length,
      'x-kubernetes-list-type': 'set',
    },
  ),
  inputs: integer('The number of inputs. The program runs for each.', { minimum: 1, maximum: MAX_INPUTS }),
  args: list('Arguments of the program.', string('', { maxLength: 1024, pattern: '^[^\\x00]*$' }), {
    default: [],
    maxItems: 64,
  }),
  boinc: object("Present if the programs use BOINC's library. They then open files by these logical names.", {
    input: fileName('', { default: 'in' }),
    output: fileName('', { default: 'out' }),
  }),
  executables: list('The shared files that are executable.', fileName(''), { maxItems: MAX_SHARED_FILES }),
  inputFiles: taskFiles('Present if each input is a folder. These are its files.'),
  outputFiles: taskFiles('Present if a result is a folder. The program writes these files.'),
  cpus: count('CPUs that a task uses.', 1, 1, 128),
  gpu: object(
    'Present if a task needs one GPU.',
    {
      type: string('nvidia, amd, intel, apple, or the type under which the client lists another device.', {
        pattern: '^\\w([\\w .()+-]*[\\w)])?$',
        maxLength: 64,
      }),
      memory: string('Memory that the device must report.', { pattern: QUANTITY_PATTERN, maxLength: 8 }),
    },
    { required: ['type'] },
  ),
  memory: bytes('Memory that a task needs.', '128Mi'),
  disk: bytes('Scratch space that a task needs.', '100Mi'),
  maxOutput: bytes('Size limit of each output file.', '1Mi'),
  estimatedSeconds: count('Typical run time of a task. It decides how many a host gets at once.', 60, 1, MAX_SECONDS),
  deadlineSeconds: count('Time after which an unfinished task is reissued.', 86_400, 10, MAX_SECONDS),
  quorum: count('How many accounts must return the same output.', 2, 1, 10),
  relativeTolerance: tolerance('Numbers agree if they differ by at most this share of the larger.', { maximum: 0.5 }),
  absoluteTolerance: tolerance('Numbers agree if they differ by at most this much.'),
  validator: object("Present if the project's own program judges the outputs. The submitter creates its Job.", {
    timeoutSeconds: count('Time after which one run of it is ended.', 300, 1, 86_400),
  }),
  maxFailures: count('An input fails after this many errors, timeouts and disagreeing outputs.', 5, 1, 100),
  pods: count('How many worker pods may take tasks. The submitter creates them.', 0, 0, 1000),
};

const OPTIONAL_FIELDS = ['boinc', 'executables', 'inputFiles', 'outputFiles', 'gpu', 'validator'];
const isFree = (name: string) => `!${name}.contains('..') && !${name}.matches(r'(?i)${RESERVED_NAME_PATTERN}')`;
const differ = (a: string, b: string) => `${a}.lowerAscii() != ${b}.lowerAscii()`;

const taskFileRule = (field: string, flag: string): [string, string] => [
  `!has(self.${field}) || self.${field}.all(a, ${isFree('a')} && self.${field}.exists_one(b, !(${differ('a', 'b')})))`,
  `each ${flag} must differ from the others in more than case, and must not contain "..", or be boinc_*, init_data.xml or stderr.txt`,
];

const spec = object(
  'The work. Only `cancelled` can change.',
  {
    ...Object.fromEntries(
      Object.entries(fixedFields).map(([name, field]) => [
        name,
        { ...field, ...rules(['self == oldSelf', 'is immutable; submit a new batch']) },
      ]),
    ),
    cancelled: {
      ...schema.boolean('Stops the batch. Validated results are kept.'),
      default: false,
      ...rules(['self || !oldSelf', 'a cancelled batch cannot be resumed; submit a new one']),
    },
  },
  {
    required: ['platforms', 'inputs'],
    ...rules(
      [
        OPTIONAL_FIELDS.map((name) => `has(self.${name}) == has(oldSelf.${name})`).join(' && '),
        `${OPTIONAL_FIELDS.join(', ')} are immutable; submit a new batch`,
      ],
      [
        `has(self.boinc) || self.platforms.all(p, p in ${JSON.stringify(platforms.filter(hasShell))})`,
        "Windows and Android run only programs that use BOINC's library or BOINC's wrapper; submit those with --boinc",
      ],
      [
        `!has(self.boinc) || !('${ANY_PLATFORM}' in self.platforms)`,
        "a script does not use BOINC's library; submit it without --boinc",
      ],
      ['!has(self.boinc) || self.pods == 0', "worker pods cannot run programs that use BOINC's library; omit --pods"],
      [
        `!has(self.boinc) || self.args.all(a, a.matches(r'${BOINC_ARGUMENT}'))`,
        'with --boinc, an argument must be printable ASCII without "<>& or a final backslash, and not empty; pass it in a --file',
      ],
      [
        '!has(self.boinc) || self.boinc.input.lowerAscii() != self.boinc.output.lowerAscii()',
        '--input-name and --output-name must differ',
      ],
      [
        `!has(self.boinc) || ${isFree('self.boinc.input')} && ${isFree('self.boinc.output')}`,
        '--input-name and --output-name must not contain "..", or be boinc_*, init_data.xml or stderr.txt',
      ],
      ['!has(self.gpu) || self.pods == 0', 'worker pods have no GPU; omit --pods'],
      [
        '!has(self.validator) || self.relativeTolerance == 0.0 && self.absoluteTolerance == 0.0',
        'a validator compares the outputs itself; omit the tolerance, or set it to 0',
      ],
      taskFileRule('inputFiles', '--input-file'),
      taskFileRule('outputFiles', '--output-file'),
      [
        `!has(self.outputFiles) || self.outputFiles.all(o, has(self.inputFiles) ? self.inputFiles.all(i, ${differ('i', 'o')}) : has(self.boinc) ? ${differ('self.boinc.input', 'o')} : o.lowerAscii() != 'input')`,
        'an --output-file has the name of an input; rename it',
      ],
      [
        `!has(self.inputFiles) || has(self.outputFiles) || !has(self.boinc) || self.inputFiles.all(i, ${differ('i', 'self.boinc.output')})`,
        'an --input-file has the name of the output; set another --output-name',
      ],
      ['self.estimatedSeconds < self.deadlineSeconds', 'the estimated run time must be shorter than the deadline'],
      [
        'self.quorum > 1 || self.relativeTolerance == 0.0 && self.absoluteTolerance == 0.0',
        'a tolerance needs a quorum of at least 2',
      ],
      ["quantity(self.maxOutput).compareTo(quantity('1Gi')) <= 0", 'maxOutput must be at most 1Gi'],
      [
        "self.relativeTolerance == 0.0 && self.absoluteTolerance == 0.0 || quantity(self.maxOutput).compareTo(quantity('16Mi')) <= 0",
        'with a tolerance, maxOutput must be at most 16Mi',
      ],
    ),
  },
);

const status = object('Progress.', {
  phase: schema.enum('', ['Uploading', 'Running', 'Succeeded', 'Failed', 'Cancelled']),
  progress: string('Validated inputs, of all inputs.'),
  message: string('Why the batch waits or has failed.'),
  validated: integer('Inputs with a result that a quorum confirmed.'),
  failed: integer('Inputs that reached maxFailures.'),
  disputed: integer('Unfinished inputs whose outputs disagree.'),
  running: integer('Tasks that have been sent and not returned.'),
  accounts: list(
    'The accounts with the most tasks in this batch.',
    object('', {
      name: string(),
      running: integer(),
      credit: integer('Results that a quorum confirmed.'),
      invalid: integer('Results that a quorum contradicted or the validator rejected.'),
      errors: integer(),
      timeouts: integer(),
    }),
  ),
  tasks: list(
    'The oldest running tasks whose hosts have reported progress.',
    object('', {
      input: string(),
      account: string(),
      percent: integer("From the program's progress file."),
      remainingSeconds: integer("The BOINC client's estimate."),
      message: string(),
    }),
  ),
  released: list(
    'Tasks that were taken back at no cost to their accounts.',
    object('', { reason: string(), tasks: integer() }),
  ),
  recentErrors: list(
    'The last tasks that failed.',
    object('', { input: string(), account: string(), message: string('Written by the volunteer.') }),
  ),
  conditions: conditionsSchema,
});

export const batchCrd = defineCrd(batches, {
  description: 'A program to run once for each of many inputs. Create it with "skiff grid submit".',
  properties: { spec, status },
  required: ['spec'],
  statusSubresource: true,
  columns: [
    { name: 'Phase', jsonPath: '.status.phase' },
    { name: 'Validated', jsonPath: '.status.progress' },
    { name: 'Running', jsonPath: '.status.running', type: 'integer' },
    { name: 'Failed', jsonPath: '.status.failed', type: 'integer' },
    { name: 'Quorum', jsonPath: '.spec.quorum', type: 'integer' },
  ],
});

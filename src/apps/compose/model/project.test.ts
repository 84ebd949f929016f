import { describe, expect, test } from 'vitest';
import { composeProject } from '../../../../test/support/compose.ts';

const web = (lines: string, rest = '') => `services:\n  web:\n    image: web\n    ${lines}\n${rest}`;
const first = (...args: Parameters<typeof composeProject>) => composeProject(...args).project.services[0];
const names = (...args: Parameters<typeof composeProject>) =>
  composeProject(...args).project.services.map(({ name }) => name);

describe('file encodings and line endings', () => {
  const clean = {
    'compose.yaml': web('ports: ["22:22"]\n    environment: { A: "$A" }\n    command: |\n      a\n      b'),
    '.env': 'A=é\n',
  };
  const saved = (change: (text: string) => string | Buffer) =>
    Object.fromEntries(Object.entries(clean).map(([name, text]) => [name, change(text)]));

  test.each<[string, (text: string) => string | Buffer]>([
    ['CRLF', (text) => text.replaceAll('\n', '\r\n')],
    ['CR', (text) => text.replaceAll('\n', '\r')],
    ['BOM', (text) => `\ufeff${text}`],
    ['UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['unquoted ports', (text) => text.replace('["22:22"]', '\n      - 22:22')],
    [
      'anchors',
      (text) =>
        text
          .replace('services:', 'x-a: &a { image: web }\nx-b: &b { image: b }\nservices:')
          .replace('    image: web', '    <<: [*a, *b]'),
    ],
  ])('converts to the same objects with %s', (_, change) => {
    expect(composeProject(saved(change)).yaml).toBe(composeProject(clean).yaml);
  });

  test('environment values such as 1.10, 007 and no keep their spelling', () => {
    expect([
      ...(first(web('environment: { A: 1.10, B: 007, C: no, D: True }'))?.process.environment.values() ?? []),
    ]).toEqual(['1.10', '007', 'no', 'true']);
  });
});

test.each([
  ['80', [[undefined, undefined, 80, 'tcp']]],
  ['"127.0.0.1::53/udp"', [['127.0.0.1', undefined, 53, 'udp']]],
  ['"[fd00::1]:81:80"', [['fd00::1', 81, 80, 'tcp']]],
  [
    '90-91:80-81',
    [
      [undefined, 90, 80, 'tcp'],
      [undefined, 91, 81, 'tcp'],
    ],
  ],
  ['{ target: 80, published: "81" }, 81:80', [[undefined, 81, 80, 'tcp']]],
])('parses the ports %s', (text, expected) => {
  expect(
    first(web(`ports: [${text}]`))?.ports.map((port) => [port.hostIp, port.published, port.target, port.protocol]),
  ).toEqual(expected);
});

test('environment wins over env_file, and the shell over .env', () => {
  const files = {
    'compose.yaml': web('env_file: [a.env, b.env, { path: none.env, required: false }]\n    environment: [C=$V, D, W]'),
    '.env': 'V=file\nW=file',
    'a.env': 'A=a\nB=a\nC=a\nD=a',
    'b.env': 'B=b$A',
  };
  expect(Object.fromEntries(first(files, { env: { V: 'shell' } })?.process.environment ?? [])).toEqual({
    A: 'a',
    B: 'ba',
    C: 'shell',
    W: 'file',
  });
});

test('COMPOSE_ENV_FILES replaces .env', () => {
  const files = { 'compose.yaml': web('command: $A $B'), '.env': 'A=default', a: 'A=a', b: 'B=b' };
  expect(first(files, { env: { COMPOSE_ENV_FILES: 'a,b' } })?.process.command).toEqual(['a', 'b']);
});

test('the project name comes from -p, the environment, the file or the directory', () => {
  const name = (text: string, options = {}) => composeProject(web('', text), options).project.name;
  const env = { COMPOSE_PROJECT_NAME: 'env' };
  expect([
    name('name: f', { env, projectName: 'p' }),
    name('name: f', { env }),
    name('name: My.App'),
    name(''),
  ]).toEqual(['p', 'env', 'myapp', 'app']);
  expect(() => name('name: заметки')).toThrow('"заметки" is not a project name');
});

describe('merging', () => {
  const base = web(
    'command: [a]\n    build: ./src\n    ports: [80:80]\n    environment: [A=1, B=1]\n    volumes: [./a:/a, ./b:/b]',
  );
  const merged = (lines: string) =>
    first({ 'compose.yaml': base, 'compose.override.yaml': `services:\n  web:\n    ${lines}` });

  test('an override file replaces commands, adds ports, and merges variables and mounts', () => {
    expect(
      merged(
        'command: b\n    build: { target: dev }\n    ports: [81:81, 80:80]\n    environment: { B: 2 }\n    volumes: [~/c:/a]',
      ),
    ).toMatchObject({
      build: { context: '/app/src', target: 'dev' },
      process: {
        command: ['b'],
        environment: new Map([
          ['A', '1'],
          ['B', '2'],
        ]),
      },
      ports: [{ target: 80 }, { target: 81 }],
      mounts: [{ source: '/home/user/c', target: '/a' }, { source: '/app/b' }],
    });
  });

  test('!reset removes and !override replaces', () => {
    expect(
      merged('build: !reset null\n    ports: !override [81:81]\n    environment: { A: !reset null }'),
    ).toMatchObject({
      build: undefined,
      ports: [{ target: 81 }],
      process: { environment: new Map([['B', '1']]) },
    });
  });

  test('-f leaves the override file out', () => {
    expect(first({ 'compose.yaml': base, 'compose.override.yaml': 'invalid' }, { files: ['compose.yaml'] })?.name).toBe(
      'web',
    );
  });

  test('extends and include resolve paths from their own files', () => {
    const { project } = composeProject({
      'compose.yaml': web('extends: { file: lib/base.yaml, service: b }', 'include: [db/compose.yaml]'),
      'lib/base.yaml': 'services: { a: { image: a, volumes: [./x:/x] }, b: { extends: a, tty: true } }',
      'db/compose.yaml': 'services: { db: { build: { target: $STAGE } } }',
      'db/.env': 'STAGE=prod',
    });
    expect(project.services).toMatchObject([
      { name: 'db', image: 'app-db', build: { context: '/app/db', target: 'prod' } },
      { name: 'web', image: 'web', process: { tty: true }, mounts: [{ source: '/app/lib/x' }] },
    ]);
  });
});

test('profiles and named services select what runs, in dependency order', () => {
  const file = web(
    'depends_on: { db: {}, tool: { required: false } }',
    '  db: { image: db }\n  tool: { image: t, profiles: [debug], depends_on: [db] }',
  );
  expect(names(file)).toEqual(['db', 'web']);
  expect(names(file, { profiles: ['debug'] })).toEqual(['db', 'tool', 'web']);
  expect(names(file, { env: { COMPOSE_PROFILES: '*' } })).toEqual(['db', 'tool', 'web']);
  expect(names(file, { services: ['tool'] })).toEqual(['db', 'tool']);
});

test('warns of unsupported keys and values with their file and line', () => {
  const { warnings } = composeProject({
    'compose.yaml': web('cpuset: 0-1\n    x-note: fine\n    ipc: shareable'),
    'compose.override.yaml':
      'services:\n  web:\n    deploy:\n      resources:\n        reservations:\n          devices: []',
  });
  expect(warnings.toSorted()).toEqual([
    'compose.override.yaml:6: services.web.deploy.resources.reservations.devices: not supported, so it is ignored',
    'compose.yaml:4: services.web.cpuset: not supported, so it is ignored',
    'compose.yaml:6: services.web.ipc: "shareable" is not supported, so it is ignored',
  ]);
});

const bomb = Array.from({ length: 30 }, (_, i) => `x-${i + 1}: &a${i + 1} [*a${i}, *a${i}]`).join('\n');

test.each([
  [web('depends-on: [db]'), ':4: services.web.depends-on: unknown key: did you mean "depends_on"?'],
  [web('image: again'), ':4: services.web.image: already set on line 3'],
  [web('ports: [80'), 'invalid YAML'],
  [`\`\`\`yaml\n${web('')}`, ':1: invalid YAML: remove the Markdown code fence'],
  [web('tty:\u00a0true\n    init: true'), ':4: invalid YAML: replace the no-break space'],
  [web('\u00a0tty: true'), ':4: services.web: replace the no-break space'],
  [web('ports: 80'), ':4: services.web.ports: expected a list'],
  [web('ports: [70000]'), '"70000" is not a port'],
  [web('ports: [80:80, 80:81]'), 'port 80/tcp is already published'],
  [web('environment:\n      - A: b'), ':5: services.web.environment: expected a single value'],
  [web('command: echo "a'), 'expected a command with balanced quotes'],
  [web('volumes: [data:/data]'), '"data" is not defined: add it to the top-level "volumes"'],
  [web('volumes: [./a:/]'), 'expected a path in the container other than "/"'],
  [web('ulimits: { files: 1 }'), 'unknown limit: choose from as, core'],
  [web('ulimits: { nofile: { soft: 2, hard: 1 } }'), 'the soft limit is above the hard limit'],
  [web('ulimits: { nofile: many }'), 'expected a whole number, or -1'],
  [web('stop_signal: SIGNOTHING'), 'expected a signal'],
  [web('extra_hosts: ["a b:192.0.2.1"]'), 'expected a host name'],
  [web('secrets: [s]', 'secrets: { s: { file: gone } }'), ':5: secrets.s.file: gone does not exist'],
  [web('healthcheck: { test: x, interval: 5 }'), 'expected a duration'],
  [web('depends_on: [db]'), 'there is no service "db"'],
  [web('depends_on: [db]', '  db: { image: db, profiles: [p] }'), '"db" is not enabled: add --profile p'],
  [web('depends_on: [db]', '  db: { image: db, links: [web] }'), 'dependency cycle: web -> db -> web'],
  [web('extends: db', '  db: { extends: web }'), 'leads back to itself'],
  [web('', 'include: [compose.yaml]'), 'leads back to itself'],
  [web('', '  a_b: { image: a }\n  a-b: { image: a }'), 'becomes the Service a-b, as services.a_b does'],
  [web('user: *nobody'), 'no anchor &nobody'],
  [web('', 'x-a: &a [*a]'), 'too large or too deeply nested'],
  [web('', `x-0: &a0 x\n${bomb}`), 'too large or too deeply nested'],
  ['services: { web: { tty: true } }', 'needs "image" or "build"'],
  ['# nothing', 'the Compose file is empty'],
])('rejects malformed file %#', (file, message) => expect(() => composeProject(file)).toThrow(message));

test("an included file's secrets and bare variable names see its env_file, and the including file's do not", () => {
  const { project } = composeProject({
    'compose.yaml':
      'include: [{ path: child.yaml, env_file: child.env }]\nservices: { a: { image: a, environment: [KEY] } }',
    'child.env': 'KEY=value',
    'child.yaml':
      'services: { b: { image: b, environment: [KEY], secrets: [s] } }\nsecrets: { s: { environment: KEY } }',
  });
  const [b, a] = project.services;
  expect([b?.files[0]?.content.data?.toString(), b?.process.environment.get('KEY')]).toEqual(['value', 'value']);
  expect(a?.process.environment.size).toBe(0);
});

// The implementation of the "skiff compose" subcommands. Loaded on demand.
import { loadKubeconfig } from '../../client/http/kubeconfig.ts';
import { table } from '../../component-base/cli/table.ts';
import { type Application, convertProject, toYaml } from '../../compose/convert/convert.ts';
import { realHost } from '../../compose/file/host.ts';
import { checkProjectName, locateProject } from '../../compose/file/locate.ts';
import { located, type Place, refuse, type Warn } from '../../compose/file/tree.ts';
import { locateForDown } from '../../compose/model/down-project.ts';
import { type LoadOptions, loadProject } from '../../compose/model/project.ts';
import type { Service } from '../../compose/model/types.ts';
import { down as takeDown } from '../../compose/run/down.ts';
import { portsInUse } from '../../compose/run/host-ports.ts';
import type { Session } from '../../compose/run/inventory.ts';
import { printLogs } from '../../compose/run/logs.ts';
import { readMountInfo } from '../../compose/run/mount-info.ts';
import type { LocalImage } from '../../compose/run/plan.ts';
import { listReplicas, type Replica } from '../../compose/run/ps.ts';
import { up as bringUp, servicesToRecreate } from '../../compose/run/up.ts';
import { driverHost } from '../../data-dir/driver-host.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { TransientVolumes } from '../../host/teardown/transient-volumes.ts';
import { parseImageName } from '../../kubelet/oci/image-name.ts';
import { realClock } from '../../utils/async/clock.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { requireAdminKubeconfig } from './admin-kubeconfig.ts';
import { checkSharedPaths, withDriverHost } from './compose-driver.ts';

export interface ComposeFlags {
  readonly file?: readonly string[];
  readonly envFile?: readonly string[];
  readonly profile?: readonly string[];
  readonly projectName?: string;
  readonly projectDirectory?: string;
  readonly dataDir: string;
  readonly kubeconfig?: string;
  readonly strict?: boolean;
  readonly build?: boolean;
  readonly forceRecreate?: boolean;
  readonly alwaysRecreateDeps?: boolean;
  readonly renewAnonVolumes?: boolean;
  readonly wait?: boolean;
  readonly waitTimeout: number;
  readonly removeOrphans?: boolean;
  readonly volumes?: boolean;
  readonly output?: string;
  readonly follow?: boolean;
  readonly tail?: number;
  readonly timestamps?: boolean;
}

/** The longest delay of a timer. Builds and followed logs have no time limit. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

const loadOptions = ({ file, envFile, profile, projectName, projectDirectory }: ComposeFlags): LoadOptions => ({
  files: file,
  envFiles: envFile,
  profiles: profile,
  projectName,
  projectDirectory,
});

function load(flags: ComposeFlags, services: readonly string[], purpose: 'convert' | 'up'): Application {
  const warnings = new Map<string, Place>();
  const warn: Warn = (at, message) => warnings.set(located(at, message), at);
  let application: Application;
  try {
    const blocked = purpose === 'convert' ? warn : refuse;
    const driver = driverHost();
    const host = driver ? withDriverHost(realHost(), driver) : realHost();
    const project = loadProject({ ...loadOptions(flags), services }, host, warn, blocked);
    if (driver) checkSharedPaths(project.services, host, driver, warn);
    checkImageNames(project.services, blocked);
    if (purpose === 'convert')
      for (const { at } of project.services.flatMap(({ networking }) => networking.gatewayHosts))
        warn(at, 'only "skiff compose up" knows the address of host-gateway, so it is left out');
    application = convertProject(project, warn, blocked);
    for (const { service, replica } of purpose === 'convert' ? application.workloads : [])
      if (replica === undefined)
        warn(
          service.at,
          'only "skiff compose up" gives each node a claim, so its anonymous volumes are lost with the pod',
        );
  } finally {
    // Print warnings on failure too, since an unset variable may have caused it.
    const sorted = [...warnings].sort(([, a], [, b]) => a.file.localeCompare(b.file) || a.line - b.line);
    for (const [text] of sorted) console.error(`Warning: ${text}`);
  }
  if (flags.strict && warnings.size > 0) throw new Error('stopped by the warnings above, because of --strict');
  return application;
}

/** The API server takes any text as an image, such as "app:" from an unset variable. */
function checkImageNames(services: readonly Service[], blocked: Warn): void {
  for (const { image, at } of services) {
    try {
      parseImageName(image);
    } catch (error) {
      blocked(at, `the image "${image}" is not NAME[:TAG]: ${messageOf(error)}`);
    }
  }
}

const projectNameOf = (flags: ComposeFlags): string =>
  flags.projectName === undefined
    ? locateProject(loadOptions(flags), realHost(), () => {}).name
    : checkProjectName(flags.projectName);

const kubeconfigOf = async (flags: ComposeFlags) => flags.kubeconfig ?? requireAdminKubeconfig(flags.dataDir);

async function connected<T>(
  flags: ComposeFlags,
  project: string,
  work: (session: Omit<Session, 'deadline'>) => Promise<T>,
): Promise<T> {
  const { withAdminClient } = await import('../../pki/admin-client.ts');
  const kubeconfig = await kubeconfigOf(flags);
  return withAdminClient(
    kubeconfig,
    (client) =>
      work({
        client,
        project,
        clock: realClock,
        report: console.error,
        nodeFiles: new TransientVolumes(flags.dataDir),
        readMountInfo: (pod, container) => readMountInfo(loadKubeconfig(kubeconfig), pod, container),
      }),
    NO_TIMEOUT_MS,
  );
}

export function convert(flags: ComposeFlags, services: readonly string[]): void {
  const application = load(flags, services, 'convert');
  process.stdout.write(toYaml(application));
  for (const { image, build } of application.project.services)
    if (build)
      console.error(`Note: the nodes need the image ${image}; "skiff compose up" or "skiff image build" builds it.`);
  for (const { name, security } of application.project.services)
    if (security.userName) console.error(`Note: ${name} has a user name, which only Skiff's nodes look up.`);
  console.error(
    'Note: only "skiff compose up" keeps the VOLUME paths of images; with "kubectl apply", list them in "volumes".',
  );
  if (application.project.services.some(({ dependsOn }) => dependsOn.length > 0))
    console.error('Note: only "skiff compose up" waits for depends_on; "kubectl apply" starts all services at once.');
}

export async function up(flags: ComposeFlags, services: readonly string[]): Promise<void> {
  const application = load(flags, services, 'up');
  for (const { at, published } of flags.kubeconfig === undefined ? await portsInUse(application.project) : []) {
    const problem = located(
      at,
      `another program listens on port ${published}, so localhost:${published} does not reach this service`,
    );
    if (flags.strict) throw new Error(problem);
    console.error(`Warning: ${problem}`);
  }
  await connected(flags, application.project.name, async (session) => {
    await bringUp(session, application, {
      prepareImages: (all) => prepareImages(flags, all),
      wait: flags.wait ?? false,
      recreate: servicesToRecreate(application.project, services, flags),
      renewAnonVolumes: flags.renewAnonVolumes,
      removeOrphans: flags.removeOrphans ?? false,
      timeoutMs: flags.waitTimeout * 1000,
    });
    console.log(replicaTable(await listReplicas(session, [])));
  });
}

async function prepareImages(
  { dataDir, kubeconfig, build: rebuild }: ComposeFlags,
  services: readonly Service[],
): Promise<Map<string, LocalImage>> {
  const local = new Map<string, LocalImage>();
  const builds = new Map(
    services.flatMap((service) => (service.build ? [[service.image, { ...service, build: service.build }]] : [])),
  );
  if (builds.size === 0 && kubeconfig !== undefined) return local;
  const [{ withClusterImages }, { buildImage, findImage, imageConfiguration }] = await Promise.all([
    import('../../host/images/images.ts'),
    import('../../host/images/image-build.ts'),
  ]);
  await withClusterImages(dataDir, async (images) => {
    const before = await images.list();
    for (const [image, { name, build, alwaysBuild }] of builds) {
      if (!rebuild && !alwaysBuild && findImage(before, image)) continue;
      console.error(`${name}: building ${image}`);
      await buildImage(clusterPaths(dataDir), images, image, build);
    }
    const present = await images.list();
    const loaded = present.filter((image) => image.loaded);
    for (const { image } of services) {
      const found = findImage(loaded, image) ?? findImage(present, image);
      if (!found || local.has(image)) continue;
      const configuration = await imageConfiguration(clusterPaths(dataDir), found).catch((error: unknown) => {
        // Only another node may have pulled it. That node reports its volumes.
        if (found.loaded) throw error;
      });
      local.set(image, { id: found.id, configuration, pulled: !found.loaded });
    }
  }).catch((error: unknown) => {
    // Without builds, a server that has no node on this machine is fine.
    if (builds.size > 0) throw error;
  });
  return local;
}

export async function down(flags: ComposeFlags): Promise<void> {
  const deadline = realClock.now() + flags.waitTimeout * 1000;
  const { volumes = false, removeOrphans } = flags;
  const { name, ...file } = locateForDown(loadOptions(flags), realHost(), volumes);
  return connected(flags, name, (session) => takeDown({ ...session, deadline }, { volumes, removeOrphans, ...file }));
}

export async function ps(flags: ComposeFlags, services: readonly string[]): Promise<void> {
  const project = projectNameOf(flags);
  const replicas = await connected(flags, project, (session) => listReplicas(session, services));
  if (flags.output === 'json') console.log(JSON.stringify(replicas, null, 2));
  else if (replicas.length > 0) console.log(replicaTable(replicas));
  else console.error(`The project ${project} has no ${services.length > 0 ? 'such ' : ''}containers.`);
}

const replicaTable = (replicas: readonly Replica[]): string =>
  table([
    ['SERVICE', 'POD', 'IMAGE', 'STATUS', 'RESTARTS', 'PORTS'],
    ...replicas.map(({ service, pod, image, status, restarts, ports }) => [
      service,
      pod,
      image,
      status,
      String(restarts),
      ports.join(', '),
    ]),
  ]);

export async function logs(given: ComposeFlags, words: readonly string[]): Promise<void> {
  // "-f" is --follow here, as in Docker Compose, but --file on the other subcommands.
  const { files = [], services = [] } = Object.groupBy(words, (word) =>
    given.follow && /\.ya?ml$/.test(word) ? 'files' : 'services',
  );
  const follow = files.length === 0 ? given.follow : process.argv.includes('--follow');
  const flags = files.length === 0 ? given : { ...given, file: [...(given.file ?? []), ...files] };
  const closed = new AbortController();
  const write = (bytes: Buffer) =>
    new Promise<void>((resolve) =>
      process.stdout.write(bytes, (error) => {
        if (error) closed.abort();
        resolve();
      }),
    );
  await connected(flags, projectNameOf(flags), async (session) => {
    const options = {
      services,
      follow: follow ?? false,
      tail: flags.tail,
      timestamps: flags.timestamps ?? false,
      write,
      signal: closed.signal,
    };
    await printLogs(session, loadKubeconfig(await kubeconfigOf(flags)), options).catch((error: unknown) => {
      if (!closed.signal.aborted) throw error;
    });
  });
}

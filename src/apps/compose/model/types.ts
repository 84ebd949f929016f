// The part of the Compose specification that Skiff runs. Paths are absolute, durations are seconds and sizes are bytes.
import type { Ulimit } from '../../../kube/api/contracts/container-options.ts';
import type { Place } from '../file/tree.ts';
import type { ImagePolicy } from './image-policy.ts';

export type Strings = ReadonlyMap<string, string>;

export interface Project {
  readonly name: string;
  /** The enabled services, each after those that it depends on. */
  readonly services: readonly Service[];
  /** All services of the files, including those that profiles or the command line leave out. */
  readonly declared: readonly string[];
  /** All volumes, secrets and configs that the files call external, whether or not an enabled service uses them. */
  readonly external: readonly ExternalResource[];
  readonly volumeGroups: readonly VolumeGroup[];
  /** SKIFF_COMPOSE_DEFAULTS=docker: refuse what Docker Compose refuses, although earlier releases ran it. */
  readonly dockerDefaults: boolean;
}

/** Services that are connected through volumes, directly or through others, including those that are not enabled. */
export interface VolumeGroup {
  /** Sorted. */
  readonly services: readonly string[];
  /** The names of its named volumes. */
  readonly volumes: readonly string[];
}

export interface Service {
  readonly name: string;
  /** Only `up` knows it. */
  readonly proxy?: { readonly secret: string; readonly variables: Strings };
  readonly at: Place;
  readonly image: string;
  readonly build?: Build;
  readonly imagePolicy: ImagePolicy;
  readonly watch: readonly WatchRule[];
  /** Another service waits for it to complete. */
  readonly awaited: boolean;
  /** Another service waits until it is healthy, and the file leaves the test to its image. */
  readonly needsImageHealthcheck: boolean;
  /** That of its containers. */
  readonly pullPolicy: 'always' | 'missing' | 'never';
  readonly process: Process;
  readonly preStart: readonly PreStart[];
  readonly security: Security;
  readonly limits: ProcessLimits;
  readonly networking: Networking;
  readonly ports: readonly Port[];
  readonly mounts: readonly Mount[];
  readonly volumesFrom: readonly { readonly service: string; readonly readOnly: boolean }[];
  readonly files: readonly FileMount[];
  readonly healthcheck?: Healthcheck;
  /** What the file says; the image may add the rest. */
  readonly healthSettings: Partial<Healthcheck>;
  readonly dependsOn: readonly Dependency[];
  readonly deploy: Deploy;
  readonly labels: Strings;
  readonly annotations: Strings;
  readonly runtime?: string;
}

export interface Build {
  /** Only if the service is emulated. */
  readonly platform?: string;
  readonly context: string;
  /** Relative to the context. */
  readonly dockerfile?: string;
  readonly dockerfileInline?: string;
  readonly target?: string;
  readonly args: Strings;
  readonly labels?: Strings;
  readonly noCache?: boolean;
  readonly pull?: boolean;
  readonly network?: 'host' | 'none';
  /** Named contexts: absolute paths or URLs. */
  readonly contexts?: Strings;
  /** By the ID with which `RUN --mount=type=secret` asks for them. */
  readonly secrets?: ReadonlyMap<string, Buffer>;
  /** Each is ID, for the SSH agent, or ID=PATH. */
  readonly ssh: readonly string[];
  readonly tags: readonly string[];
  /** The services whose images are among its contexts. */
  readonly needs: readonly Pick<Service, 'name' | 'image' | 'build'>[];
  readonly extraHosts?: Networking['extraHosts'];
  readonly shmSize?: number;
}

export interface WatchRule {
  readonly at: Place;
  readonly path: string;
  readonly action: 'sync' | 'rebuild' | 'restart' | 'sync+restart' | 'sync+exec';
  /** The path in the container. Present exactly if the action syncs. */
  readonly target?: string;
  /** Patterns as in .dockerignore, relative to `path`. */
  readonly ignore: readonly string[];
  readonly include: readonly string[];
  readonly initialSync: boolean;
  /** Present exactly for "sync+exec". */
  readonly exec?: WatchCommand;
}

export interface WatchCommand {
  readonly command: readonly string[];
  readonly user?: string;
  readonly workingDir?: string;
  readonly privileged?: boolean;
  readonly environment: Strings;
}

export interface Process {
  readonly entrypoint?: readonly string[];
  readonly command?: readonly string[];
  readonly environment: Strings;
  /** Variables that `environment` names without a value. */
  readonly valueless?: readonly string[];
  /** Remove those from the image's environment, as Docker does. */
  readonly unsetsValueless?: boolean;
  readonly workingDir?: string;
  readonly init?: boolean;
  readonly stdinOpen?: boolean;
  readonly tty?: boolean;
  readonly stopGracePeriod: number;
  readonly stopSignal?: string;
  readonly postStart?: readonly string[];
  readonly preStop?: readonly string[];
}

/** An init container. What it leaves out comes from its service. */
export interface PreStart extends Pick<Process, 'command' | 'workingDir' | 'environment'> {
  readonly perReplica: boolean;
  readonly image?: string;
  readonly privileged?: boolean;
  readonly runAs?: Pick<Security, 'user' | 'userName'>;
}

export interface Security {
  readonly user?: { readonly uid: number; readonly gid?: number };
  /** USER[:GROUP], if either is a name. */
  readonly userName?: string;
  readonly groups: readonly number[];
  readonly capAdd: readonly string[];
  readonly capDrop: readonly string[];
  readonly privileged?: boolean;
  readonly readOnly?: boolean;
  readonly options: readonly ('no-new-privileges' | 'seccomp=unconfined' | 'apparmor=unconfined')[];
  readonly sysctls: Strings;
  readonly hostPid: boolean;
  readonly hostIpc: boolean;
}

export interface ProcessLimits {
  readonly ulimits: readonly Ulimit[];
  readonly pids?: number;
  /** The size at which the log is rotated, and the number of files. */
  readonly logBytes?: number;
  readonly logFiles?: number;
}

export interface Networking {
  readonly mode?: 'host' | 'none';
  /** The service whose network namespace, and so whose pod, this one joins. */
  readonly joins?: { readonly service: string; readonly at: Place };
  readonly networks: readonly Network[];
  /** Further DNS names of this service. */
  readonly aliases: readonly string[];
  readonly links: readonly { readonly service: string; readonly at: Place }[];
  readonly containerName?: string;
  readonly hostname?: string;
  readonly domainname?: string;
  readonly extraHosts: readonly { readonly host: string; readonly ip: string }[];
  /** Names for the address of the host, which only `up` knows. */
  readonly gatewayHosts: readonly { readonly host: string; readonly at: Place }[];
  readonly dnsSearch: readonly string[];
  readonly dnsOptions: readonly string[];
  readonly expose: readonly Pick<Port, 'target' | 'protocol'>[];
}

/** A top-level network, volume, secret or config. */
export interface Resource {
  readonly key: string;
  readonly at: Place;
  /** From `name:`, or the key of an external resource. */
  readonly name?: string;
  readonly external: boolean;
  readonly labels: Strings;
}

export interface ExternalResource extends Resource {
  readonly kind: 'volume' | Content['kind'];
}

export interface Network extends Resource {
  readonly internal: boolean;
}

export interface Volume extends Resource {
  /** What `driver_opts` mounts in place of a claim. */
  readonly device?:
    | { readonly type: 'bind'; readonly path: string }
    | { readonly type: 'nfs'; readonly server: string; readonly path: string };
}

export interface Content extends Resource {
  readonly kind: 'secret' | 'config';
  /** Absent if external or missing. */
  readonly data?: Buffer;
}

export interface Port {
  readonly at: Place;
  readonly target: number;
  /** Absent for an ephemeral port. */
  readonly published?: number;
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly hostIp?: string;
  readonly mode: 'ingress' | 'host';
  readonly name?: string;
  readonly appProtocol?: string;
}

export type Mount = { readonly target: string; readonly readOnly?: boolean } & (
  | {
      readonly type: 'volume';
      /** Absent for an anonymous volume. */
      readonly volume?: Volume;
      /** The service whose anonymous volume `volumes_from` shares. */
      readonly owner?: string;
      /** A VOLUME of the service's image. */
      readonly fromImage?: boolean;
      readonly noCopy?: boolean;
      readonly subPath?: string;
    }
  | {
      readonly type: 'bind';
      readonly source: string;
      readonly sourceIs: 'file' | 'socket' | 'device' | 'directory' | 'created directory';
      readonly propagation?: string;
      /** Its source is missing on this machine, and `up` starts the service without it. */
      readonly dispensable?: boolean;
    }
  | { readonly type: 'tmpfs'; readonly size?: number }
  | { readonly type: 'image'; readonly source: string; readonly subPath?: string }
);

export interface FileMount {
  readonly content: Content;
  readonly target: string;
  readonly mode?: number;
}

export interface Healthcheck {
  readonly command: readonly string[];
  readonly interval: number;
  readonly timeout: number;
  readonly retries: number;
  readonly startPeriod: number;
  readonly startInterval: number;
}

export interface Dependency {
  readonly at: Place;
  readonly service: string;
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully';
  readonly required: boolean;
  /** Replace this service's containers when those of the other are replaced. */
  readonly restart?: boolean;
}

export interface Amounts {
  readonly cpus?: number;
  readonly memory?: number;
}

export interface Platform {
  readonly os: string;
  readonly architecture?: string;
  readonly at: Place;
  /** The architecture again, once it is known that nodes must emulate it. */
  readonly emulated?: string;
  /** It comes from DOCKER_DEFAULT_PLATFORM. */
  readonly isDefault?: boolean;
}

export interface Constraint {
  /** A label of Kubernetes nodes. */
  readonly label: string;
  readonly equals: boolean;
  readonly value: string;
}

export interface Deploy {
  readonly mode: 'replicated' | 'global' | 'replicated-job';
  readonly replicas: number;
  readonly restart?: {
    readonly when: 'always' | 'on-failure' | 'never';
    readonly attempts?: number;
    readonly at: Place;
  };
  readonly endpointMode?: 'vip' | 'dnsrr';
  readonly limits: Amounts & { readonly pids?: number };
  readonly reservations: Amounts;
  readonly update?: {
    readonly at: Place;
    readonly parallelism: number;
    readonly startFirst: boolean;
    readonly delay?: number;
  };
  readonly platform?: Platform;
  /** Including those of `platform`. */
  readonly constraints: readonly Constraint[];
  /** Node labels to spread replicas over. */
  readonly spread: readonly string[];
  readonly onePerNode: boolean;
  readonly labels: Strings;
}

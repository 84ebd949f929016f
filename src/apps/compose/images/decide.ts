// Which images a command pulls and builds.
import type { ImagePolicy } from '../model/image-policy.ts';
import type { Build, Service } from '../model/types.ts';

export interface PullRequest {
  readonly image: string;
  /** "never" only checks that the nodes have it. */
  readonly policy: 'always' | 'missing' | 'never';
  /** A service that can build it instead. */
  readonly builtBy?: string;
  /** The architecture to pull, if the nodes emulate it. */
  readonly emulated?: string;
}

export interface BuildTarget {
  readonly name: string;
  readonly image: string;
  readonly build: Build;
}

export interface ImageFlags {
  /** Overrides every `pull_policy`. */
  readonly pull?: ImagePolicy['pull'];
  /** True builds every image, and false none. */
  readonly build?: boolean;
}

export interface ImageState {
  /** Whether a node on this machine has the image. */
  isPresent(image: string): boolean;
  /** Infinity if that is unknown. */
  secondsSincePull(image: string): number;
}

/** The images of a service's pre_start steps and image mounts. */
const furtherImages = ({ preStart, mounts }: Service): string[] => [
  ...preStart.flatMap(({ image }) => image ?? []),
  ...mounts.flatMap((mount) => (mount.type === 'image' ? mount.source : [])),
];

export const imagesOf = (service: Service): string[] => [service.image, ...furtherImages(service)];

const builderOf = (services: readonly Service[], image: string) =>
  services.find((service) => service.build && service.image === image)?.name;

/** For `up`: the images that the container engine may supply. Those that are built, or pulled in any case, are left out. */
export function imagesFromEngine(services: readonly Service[], flags: ImageFlags): string[] {
  const isRenewed = (service: Service) => {
    const pull = flags.pull ?? service.imagePolicy.pull;
    return (service.build && flags.build !== false) || pull === 'always' || pull === 'refresh';
  };
  const renewed = new Set(services.filter(isRenewed).map(({ image }) => image));
  return [...new Set(services.flatMap(imagesOf))].filter((image) => !renewed.has(image));
}

/** One per image and architecture. "always" wins. */
const unique = (requests: readonly PullRequest[]): PullRequest[] =>
  [...Map.groupBy(requests, ({ image, emulated }) => `${image} ${emulated}`).values()].flatMap(
    (group) => group.find(({ policy }) => policy === 'always') ?? group.slice(0, 1),
  );

/** For `up`. It leaves out missing images that the nodes pull by themselves when they start a container. */
export function pullsBeforeStart(services: readonly Service[], flags: ImageFlags, state: ImageState): PullRequest[] {
  const requests = services.flatMap((service) => {
    const { pull: declared, refreshAfter, isNamed } = service.imagePolicy;
    const pull = flags.pull ?? declared;
    const emulated = service.deploy.platform?.emulated;
    const names = [...(isNamed ? [service.image] : []), ...service.preStart.flatMap(({ image }) => image ?? [])];
    return names.flatMap((image): PullRequest[] => {
      const builtBy = flags.build === false ? undefined : builderOf(services, image);
      if (builtBy && (flags.build || pull === 'build')) return [];
      if (pull === 'always' || (pull === 'refresh' && state.secondsSincePull(image) >= refreshAfter))
        return [{ image, policy: 'always', builtBy, emulated }];
      if (state.isPresent(image)) return [];
      if (pull === 'never') return builtBy ? [] : [{ image, policy: 'never' }];
      // The pods of these services do not pull.
      const needsPull = service.build ? pull !== undefined || !builtBy : declared === 'never';
      return needsPull ? [{ image, policy: 'missing', builtBy, emulated }] : [];
    });
  });
  return unique(requests);
}

/** For `up`: the missing images whose HEALTHCHECK it must read before it creates their pods. */
export const pullsForHealthchecks = (services: readonly Service[], isPresent: ImageState['isPresent']): PullRequest[] =>
  unique(
    services
      .filter(
        ({ needsImageHealthcheck, image }) => needsImageHealthcheck && !isPresent(image) && !builderOf(services, image),
      )
      .map(({ image }) => ({ image, policy: 'missing' })),
  );

/** For `up`, after the pulls. */
export function buildsBeforeStart(
  services: readonly Service[],
  flags: ImageFlags,
  isPresent: ImageState['isPresent'],
): BuildTarget[] {
  if (flags.build === false) return [];
  return buildOrder(
    services.filter(
      ({ image, imagePolicy }) => flags.build || (flags.pull ?? imagePolicy.pull) === 'build' || !isPresent(image),
    ),
  );
}

/** One per image, each after the services that it uses as build contexts. */
export function buildOrder(services: readonly Pick<Service, 'name' | 'image' | 'build'>[]): BuildTarget[] {
  const targets = new Map<string, BuildTarget>();
  const visit = ({ name, image, build }: Pick<Service, 'name' | 'image' | 'build'>): void => {
    if (!build || targets.has(image)) return;
    build.needs.forEach(visit);
    targets.set(image, { name, image, build });
  };
  services.forEach(visit);
  return [...targets.values()];
}

export interface ExplicitPulls {
  readonly pulls: readonly PullRequest[];
  /** The reason, by service. */
  readonly skipped: ReadonlyMap<string, string>;
}

/** For `pull`, which also refreshes an image without a policy, a periodic one, and the tag "latest". */
export function explicitPulls(
  services: readonly Service[],
  options: { readonly policy?: 'always' | 'missing'; readonly ignoreBuildable?: boolean },
): ExplicitPulls {
  const skipped = new Map<string, string>();
  const pulls = services.flatMap((service) => {
    const { name, image: own, build, imagePolicy } = service;
    const pull = options.policy ?? imagePolicy.pull;
    if (!imagePolicy.isNamed) skipped.set(name, 'it has no image to pull');
    else if (pull === 'never' || pull === 'build') skipped.set(name, `its pull_policy is ${pull}`);
    else if (build && options.ignoreBuildable) skipped.set(name, 'its image can be built');
    const further =
      pull === 'never' ? [] : furtherImages(service).filter((image) => image !== own && !builderOf(services, image));
    return [...(skipped.has(name) ? [] : [own]), ...further].map((image): PullRequest => {
      const isLatest = !/[:@][^/]*$/.test(image) || image.endsWith(':latest');
      return {
        image,
        policy: pull === 'missing' && !isLatest ? 'missing' : 'always',
        builtBy: builderOf(services, image),
        emulated: service.deploy.platform?.emulated,
      };
    });
  });
  return { pulls: unique(pulls), skipped };
}

// Annotations that give pods the names and addresses that containers have on a Docker network.

/** On a pod, "true": DNS answers at DOCKER_RESOLVER, and its namespace's Services resolve without search domains. */
export const DOCKER_DNS_ANNOTATION = 'skiff.dev/docker-dns';
export const DOCKER_RESOLVER = '127.0.0.11';

/** On a Service, "true": its cluster IP also forwards the ports and protocols that it does not list. */
export const ALL_PORTS_ANNOTATION = 'skiff.dev/all-ports';

/**
 * On a headless Service: Services of its namespace with ALL_PORTS_ANNOTATION, separated by commas. For pods with
 * DOCKER_DNS_ANNOTATION, its name resolves to their cluster IPs.
 */
export const RESOLVE_TO_ANNOTATION = 'skiff.dev/resolve-to';
export const MAX_RESOLVE_TO = 64;

/** On a pod: a hostname that `spec.hostname` and `spec.hostnameOverride` refuse, and the domain for /etc/hosts. */
export const HOSTNAME_ANNOTATION = 'skiff.dev/hostname';
export const DOMAINNAME_ANNOTATION = 'skiff.dev/domainname';
/** On a pod: entries of /etc/hosts that `spec.hostAliases` refuses, as "NAME=ADDRESS,NAME=ADDRESS". */
export const EXTRA_HOSTS_ANNOTATION = 'skiff.dev/extra-hosts';

/** The kernel's HOST_NAME_MAX. */
export const MAX_HOSTNAME = 64;

/** Unlike a DNS subdomain, it may have capitals and "_". */
export const isHostsFileName = (name: string): boolean => /^\w[\w.-]{0,252}$/.test(name);

/** On the objects of a Compose project, with its name. */
export const COMPOSE_PROJECT_LABEL = 'compose.skiff.dev/project';

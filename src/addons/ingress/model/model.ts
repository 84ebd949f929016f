import type { CompatFilter } from './compat-filters.ts';

/**
 * The routing model: what every source of routes translates to, and all that the proxy knows. Values are immutable plain
 * data. Strings hold tenants' text unescaped. Work on a rule or certificate is cached by object identity, so a source
 * should return the same objects for input that has not changed.
 */
export type Listener = HttpListener | TlsListener | TcpListener | UdpListener;

export interface ObjectRef {
  readonly kind: string;
  /** "" for cluster-scoped objects. */
  readonly namespace: string;
  readonly name: string;
}

export const refKey = ({ kind, namespace, name }: ObjectRef): string => `${kind}/${namespace}/${name}`;

/** Listeners with the same address and port share a socket. If they cannot, the earlier one wins. */
interface ListenerBase {
  /** The Gateway or IngressClass. */
  readonly owner: ObjectRef;
  /** Unique within the owner. */
  readonly name: string;
  /** An IP address, which need not exist yet. Default: every address of the node. */
  readonly address?: string;
  readonly port: number;
  /** The port that clients connect to, if it is translated to `port`. Used in redirects and X-Forwarded-Port. */
  readonly externalPort?: number;
  /** Its only address is a cluster IP, so `port` is closed to other machines. */
  readonly isPrivate?: boolean;
  /** The addresses of a Service that forwards to this listener. Only `skiff explain route` reads them. */
  readonly externalAddresses?: readonly string[];
  /** Applies to the whole socket. The first listener that has it decides. */
  readonly trustedProxies?: TrustedProxies;
}

/** The CIDRs of load balancers and proxies in front, by how they pass on the client's address. */
export interface TrustedProxies {
  /** Their connections must start with a PROXY protocol header. */
  readonly proxyProtocol?: readonly string[];
  /** Their X-Forwarded-For, -Host, -Port and -Proto are believed. */
  readonly forwardedHeaders?: readonly string[];
}

export interface HttpListener extends ListenerBase {
  /** Serves HTTP/1.1 and HTTP/2. */
  readonly protocol: 'HTTP';
  /**
   * Of one owner's listeners on a socket, only the most specific match serves a request. With TLS, a request whose host
   * and server name select different listeners gets 421.
   */
  readonly hostname?: Hostname;
  readonly tls?: ServerTls;
  /** Only the most specific match is searched, so it must repeat the rules that it inherits from others. */
  readonly virtualHosts: readonly VirtualHost[];
  /** With `tls`: hosts whose connections are not decrypted. They must not have a virtual host. */
  readonly passthrough?: readonly PassthroughRoute[];
  /** Hosts that other owners' listeners on the socket may not serve. */
  readonly reservedHosts?: readonly Hostname[];
  /** Problems reported on other owners' routes whose requests this listener takes. */
  readonly routeProblems?: readonly Problem[];
}

/** Routes connections by TLS server name. May share a socket with HTTPS listeners. */
export interface TlsListener extends ListenerBase {
  readonly protocol: 'TLS';
  readonly hostname?: Hostname;
  /** Terminates TLS. Default: passthrough. */
  readonly tls?: ServerTls;
  /** The most specific hostname wins, then the earlier route. */
  readonly routes: readonly (StreamRoute & { readonly hostname?: Hostname; readonly created?: string })[];
}

export interface TcpListener extends ListenerBase {
  readonly protocol: 'TCP';
  /** Without a route, connections are closed. */
  readonly route?: StreamRoute;
}

/** Served by nftables. */
export interface UdpListener extends ListenerBase {
  readonly protocol: 'UDP';
  readonly route?: StreamRoute;
}

export interface StreamRoute {
  readonly source: ObjectRef;
  /** `protocol` and `filters` do not apply. */
  readonly backends: readonly Backend[];
}

export interface PassthroughRoute extends StreamRoute {
  readonly hostname: Hostname;
}

/**
 * Lower case. "*.example.com" matches one or more labels, as in Gateway API; "?.example.com" matches exactly one, like an
 * Ingress wildcard. An absent hostname matches every host.
 */
export type Hostname = string;

export interface ServerTls {
  /** Selected by server name; the earlier one wins. The first without `hostnames` on a socket is also its default. */
  readonly certificates: readonly Certificate[];
  /** Must be equal for all listeners of a socket. */
  readonly clientValidation?: {
    readonly caPem: string;
    /** Also accepts clients with no certificate or an invalid one. */
    readonly optional?: boolean;
  };
}

export interface KeyPair {
  /** The Secret. */
  readonly source: ObjectRef;
  /** Private key and chain, from `readKeyPair`. */
  readonly pem: string;
  /** The certificate's DNS names. */
  readonly dnsNames: readonly string[];
}

export interface Certificate {
  readonly keyPair: KeyPair;
  /** Server names, with "*." for one label. Default: the listener's hostname and the certificate's names under it. */
  readonly hostnames?: readonly string[];
}

export interface VirtualHost {
  readonly hostname?: Hostname;
  /** The oldest Gateway route that names the host. */
  readonly oldest?: { readonly source: ObjectRef; readonly created: string };
  /** The first match wins, and an earlier listener's rules come first. No match is a 404. */
  readonly rules: readonly HttpRule[];
  /** Tried after the `rules` of all listeners of the socket. */
  readonly lastRules?: readonly HttpRule[];
  /** Requests that match no rule are served as if this exact host did not exist. */
  readonly fallsThrough?: boolean;
}

export interface HttpRule {
  /** The Ingress or route, for logs, metrics and problems. */
  readonly source: ObjectRef;
  readonly match: HttpMatch;
  /** Applied in order, before those of the backend. */
  readonly filters?: readonly Filter[];
  /** With no backend of positive weight, a request that no filter answers gets 500. */
  readonly backends: readonly Backend[];
  readonly timeouts?: Timeouts;
  /** Default: failed connections, and idempotent requests that got no response, are tried again. */
  readonly retry?: Retry;
  readonly affinity?: CookieAffinity;
}

/** All conditions must hold. */
export interface HttpMatch {
  readonly path: PathMatch;
  readonly method?: string;
  readonly headers?: readonly ValueMatch[];
  readonly query?: readonly ValueMatch[];
}

/** A prefix matches whole segments. Regular expressions are RE2 and must match the whole text. */
export interface PathMatch {
  readonly type: 'Exact' | 'Prefix' | 'Regex';
  readonly value: string;
  /** The prefix may end within a segment, so /app matches /apple. It must not end in a slash. */
  readonly partial?: boolean;
}

export interface ValueMatch {
  readonly type: 'Exact' | 'Regex';
  readonly name: string;
  readonly value: string;
}

export interface Backend {
  /** Default 1. */
  readonly weight?: number;
  /** Absent for an invalid reference: its share gets 500, or is closed. A Service without endpoints gets 503. */
  readonly service?: ServicePort;
  /** Gets the requests while `service` has no endpoints. */
  readonly fallback?: ServicePort;
  /** Applied last, and only to requests that go to `fallback`. */
  readonly fallbackFilters?: readonly (Filter & { readonly type: 'RequestHeaders' | 'CopyHeader' })[];
  /** Requests with the same value go to the same endpoint, by consistent hashing. Default: round robin. */
  readonly hashBy?: Template;
  /** Replaces the rule's affinity; false turns it off. */
  readonly affinity?: CookieAffinity | false;
  /** Default "http1", which includes WebSocket. "h2" is h2c without `tls`. */
  readonly protocol?: 'http1' | 'h2';
  readonly tls?: BackendTls;
  readonly filters?: readonly Filter[];
}

export interface ServicePort {
  readonly namespace: string;
  readonly name: string;
  /** Number or name of a port of the Service. */
  readonly port: number | string;
}

export interface BackendTls {
  /** Default: the certificate is not verified. */
  readonly trust?: { readonly caPem: string } | 'system';
  /** Sent as SNI; the certificate must be valid for it. */
  readonly serverName?: string;
  /** The DNS name to verify when no `serverName` is sent. */
  readonly verifyName?: string;
  /** With `trust`: the certificate must also have one of these subject alternative names. Not for subrequests. */
  readonly altNames?: readonly { readonly type: 'DNS' | 'URI'; readonly value: string }[];
  readonly clientKeyPair?: KeyPair;
}

/** In milliseconds; 0 disables one. */
export interface Timeouts {
  readonly connect?: number;
  /** How long the backend may be silent, per attempt. Default 60 s. */
  readonly backend?: number;
  /** Caps `backend`, and turns a response that arrives later after retries into 504. */
  readonly request?: number;
}

export interface Retry {
  /** Further attempts after connection errors, timeouts and `codes`. */
  readonly attempts: number;
  /** A subset of 401, 403, 404, 408, 425 and 500 to 504. */
  readonly codes?: readonly number[];
}

export interface CookieAffinity {
  readonly name: string;
  readonly path?: string;
  readonly maxAgeSeconds?: number;
  readonly sameSite?: 'None' | 'Lax' | 'Strict';
  /** "if-https": if the client uses HTTPS. */
  readonly secure?: boolean | 'if-https';
  readonly domain?: string;
  /** Adds an Expires attribute, this long after the response. */
  readonly expiresSeconds?: number;
  /** Appended to the value after a dot, so that rules can tell which backend set the cookie. Lower-case letters. */
  readonly tag?: string;
}

/** A regular expression for the value of an affinity cookie without its tag. */
export const AFFINITY_VALUE = '[0-9a-f]{16}';

export type Filter =
  | CompatFilter
  | EditHeaders
  /** Keeps the present values of these variables and headers, for EditHeaders. */
  | { readonly type: 'SaveValues'; readonly parts: Template }
  | ({ readonly type: 'RequestHeaders' | 'ResponseHeaders' } & HeaderChanges)
  | ({ readonly type: 'Redirect' } & Redirect)
  | {
      readonly type: 'RedirectToUrl';
      readonly status: number;
      readonly url: string;
      /** Puts the request's scheme and Host header before the URL, which is a path. */
      readonly prependOrigin?: boolean;
      /** Adds the request's path and query to the URL. */
      readonly appendRequest?: boolean;
    }
  | { readonly type: 'Rewrite'; readonly hostname?: string; readonly path?: PathRewrite }
  | ({ readonly type: 'Cors' } & Cors)
  /** Copies a fraction (0 to 1) of the requests. Bodies above 15 KiB are not mirrored. */
  | { readonly type: 'Mirror'; readonly backend: Backend; readonly fraction: number }
  /** `reason` is for `skiff explain route`; clients do not see it. */
  | { readonly type: 'Respond'; readonly status: number; readonly reason: string }
  /** Source CIDR allow-list or deny-list. Denied clients get 403. */
  | { readonly type: 'AllowSources' | 'DenySources'; readonly cidrs: readonly string[] }
  | { readonly type: 'BasicAuth'; readonly realm: string; readonly users: readonly PasswordEntry[] }
  | { readonly type: 'BodyLimit'; readonly bytes: number }
  | ({ readonly type: 'ForwardAuth' } & ForwardAuth)
  | ({ readonly type: 'ClientCertificate' } & ClientCertificate)
  /** A token bucket that holds `burst` requests, and gains `requests` per `periodMs`. */
  | ({
      readonly type: 'RateLimit';
      readonly requests: number;
      readonly periodMs: number;
      readonly burst: number;
    } & Limit)
  /** Limits the requests in progress. */
  | ({ readonly type: 'ConcurrencyLimit'; readonly requests: number } & Limit)
  | ({ readonly type: 'ErrorPages' } & ErrorPages)
  /** Makes room for this many bytes of headers. The proxy has one buffer size, so the largest applies to all routes. */
  | { readonly type: 'HeaderBuffer'; readonly bytes: number };

/** Literal text, and values of the client's request. */
export type Template = readonly (string | { readonly variable: RequestVariable } | { readonly header: string })[];

/**
 * `host` has no port and `authority` is the Host header. `uri` is path and query. `originalStatus` is that of the
 * response which an error page replaces, and `status` the same after rewrites. The Service is the backend's.
 */
export type RequestVariable =
  | 'scheme'
  | 'host'
  | 'authority'
  | 'method'
  | 'uri'
  | 'escapedUri'
  | 'escapedUrl'
  | 'path'
  | 'query'
  | 'clientAddress'
  | 'status'
  | 'originalStatus'
  | 'serviceName'
  | 'servicePort';

/** Where a subrequest goes. The proxy refuses the node's own addresses, except to reach its own routes. */
export type Destination =
  | { readonly type: 'Service'; readonly service: ServicePort }
  /** A DNS name or IP address outside the cluster. */
  | {
      readonly type: 'Remote';
      readonly hostname: string;
      readonly port: number;
      /** Why the proxy's own routes must not answer, if the name resolves to the node. */
      readonly ownRoutesRefusal?: string;
      /** Its certificate is verified, also if the name resolves to the node. */
      readonly isVerified?: boolean;
    }
  /** The proxy's own route for the subrequest's Host header. */
  | { readonly type: 'Self' };

/** A request that the proxy makes for a client's request, with that request's headers and no body. */
export interface Subrequest {
  readonly destination: Destination;
  readonly tls?: BackendTls;
  /** Default GET. */
  readonly method?: Template;
  /** Path and query. */
  readonly uri: Template;
  /** Replace the client's headers, including Host. An empty value removes one. */
  readonly headers?: readonly { readonly name: string; readonly value: Template }[];
  /** Passes on only these headers of the client, besides Host and X-Forwarded-*. */
  readonly onlyHeaders?: readonly string[];
}

/** Asks a server about each request, and serves it only after a 2xx. Redirects are not followed. */
export interface ForwardAuth {
  readonly request: Subrequest;
  /** Copied from a 2xx response to the backend's request. The client's own are always removed. */
  readonly responseHeaders?: readonly string[];
  /** Gives the client the cookies of a 2xx response. `always`: also if the backend's status is 400 or more. */
  readonly cookies?: { readonly names?: readonly string[]; readonly always?: boolean };
  /** Gives the client any other response. Default: 401 and 403 keep their status, and the rest become 500. */
  readonly relayDenial?: boolean;
  /** A URL to which a 401 redirects. */
  readonly signIn?: Template;
}

/**
 * Verifies the client's TLS certificate, and describes it to the backend in ssl-client-* headers. The server name must
 * equal the request's host, or the answer is 421; a client that sends neither name nor certificate has no certificate.
 * All rules of a host must have the same CAs.
 */
export interface ClientCertificate {
  readonly caPem: string;
  readonly crlPem?: string;
  /** What passes: a valid certificate; that or none; anything. Other requests get 400. */
  readonly mode: 'required' | 'optional' | 'unverified';
  /** A regular expression for the whole subject in RFC 2253 form. Other requests get 403. */
  readonly subject?: string;
  /** A URL to redirect to in place of the 400. */
  readonly errorUrl?: string;
  /** Adds the header ssl-client-cert. */
  readonly forward?: boolean;
}

/** Counted on each node, for all rules of the source together. A rule may have three limits. */
export interface Limit {
  /** The answer above the limit. */
  readonly status: number;
  /** What is counted separately. Default: the client's address. */
  readonly key?: 'host' | { readonly header: string };
  /** CIDRs of clients without the limit. */
  readonly exempt?: readonly string[];
}

/** Replaces a backend's responses with these statuses, and the 503 for a backend without endpoints. */
export interface ErrorPages {
  /** Inclusive ranges. */
  readonly statuses: readonly (readonly [from: number, to: number])[];
  readonly request: Subrequest;
  /** Default: the client gets the status of the page. */
  readonly keepStatus?: boolean;
  /** With `keepStatus`: the first range that has the status gives the client another. */
  readonly statusRewrites?: readonly (readonly [from: number, to: number, status: number])[];
  /** Also replaces the refusals of later ForwardAuth filters that have `relayDenial`. */
  readonly coversLogins?: boolean;
}

export interface Header {
  readonly name: string;
  readonly value: string;
}

export interface HeaderChanges {
  readonly set?: readonly Header[];
  readonly add?: readonly Header[];
  readonly remove?: readonly string[];
}

/** Removes a header, adds one, or does both in that order. */
export interface HeaderEdit {
  /** With `remove` alone, it may end in "*". */
  readonly name: string;
  readonly remove?: boolean;
  /** An empty result adds nothing. Its variables need an earlier SaveValues filter. */
  readonly add?: Template;
  /** For responses. Default: all. */
  readonly statuses?: readonly number[];
}

export interface EditHeaders {
  readonly type: 'EditHeaders';
  /** "response" includes the proxy's own answers, and comes after "backend-response". */
  readonly of: 'request' | 'backend-response' | 'response';
  readonly edits: readonly HeaderEdit[];
}

/** Absent parts are the request's. The port defaults to that of `scheme` if given, else to the listener's. */
export interface Redirect {
  readonly status: number;
  readonly scheme?: 'http' | 'https';
  readonly hostname?: string;
  readonly port?: number;
  readonly path?: PathRewrite;
  /** Skips requests that a trusted proxy received over HTTPS. */
  readonly unlessSecure?: boolean;
}

export type PathRewrite =
  | { readonly type: 'Full'; readonly value: string }
  /** Replaces the prefix that the rule matched. */
  | { readonly type: 'Prefix'; readonly value: string }
  /** `value` may refer to the groups of `pattern` as $1 to $9. */
  | { readonly type: 'Regex'; readonly pattern: string; readonly value: string };

/** "*" in a list allows everything; in an origin's host it matches one or more labels. */
export interface Cors {
  readonly origins: readonly string[];
  /** The wildcard in a host matches only one label. */
  readonly oneLabel?: boolean;
  readonly methods?: readonly string[];
  readonly headers?: readonly string[];
  readonly exposeHeaders?: readonly string[];
  readonly credentials?: boolean;
  readonly maxAgeSeconds?: number;
}

/** A line of an htpasswd file. */
export interface PasswordEntry {
  readonly name: string;
  readonly hash: string;
}

/** Something in the model that the proxy does not serve. */
export interface Problem {
  /** A listener's owner, a rule's source or a Secret. */
  readonly object: ObjectRef;
  /** The listener's name, if the problem is a listener's. */
  readonly listener?: string;
  readonly reason: 'PortUnavailable' | 'ProtocolConflict' | 'Invalid' | 'ProxyUnavailable';
  readonly message: string;
}

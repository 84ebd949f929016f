// Filters that only the classes for ingress-nginx and Traefik need.

/** `pattern` is RE2 and must match the whole text. `value` may refer to its groups as $1 to $9. */
export interface Replacement {
  readonly pattern: string;
  readonly value: string;
}

export type CompatFilter =
  /** Redirects if the replacement changes the URL. Methods other than GET get `otherStatus`. */
  | ({ readonly type: 'RedirectRegex'; readonly status: number; readonly otherStatus?: number } & Replacement)
  /** Leaves a path that does not match as it is. `header` gets the old path, or a value that may refer to the groups too. */
  | ({
      readonly type: 'ReplacePath';
      readonly header?: { readonly name: string; readonly value?: string };
      /** The path counts as empty if `header` gets all of it. It is sent as "/". */
      readonly mayEmpty?: boolean;
      /** The result for a path that counts as empty. */
      readonly ifEmpty?: string;
    } & Replacement)
  | { readonly type: 'CopyHeader'; readonly from: string; readonly to: string }
  | { readonly type: 'MergeSlashes' }
  /** Sets X-Request-ID unless the client sent one. */
  | { readonly type: 'RequestId' }
  /** Compresses text responses with gzip. */
  | { readonly type: 'Compress' }
  /** Unlike BodyLimit, it reads only Content-Length, so the body does not pass through Lua. */
  | { readonly type: 'ContentLengthLimit'; readonly bytes: number };

import type { CatalogEntry } from '../../component-base/resource-catalog.ts';

/** Resources that are not this server's but those of extension API servers behind it (APIService). */
export interface ExtensionResources {
  /** Each in the version that its group prefers. */
  resources(): readonly Omit<CatalogEntry, 'custom'>[];
  /** The versions of a group that extension servers have, the preferred one first. */
  versions(group: string): readonly string[];
  /** Group-versions of which nobody can say now what they have: "wardle.example.com/v1alpha1". */
  unknown(): readonly string[];
  /**
   * Asks the extension server for a path below its group-version, as a service account of kube-system. Answers with
   * the JSON; rejects with an ApiError, which is of code 503 where the server cannot be asked.
   */
  ask(serviceAccount: string, method: 'GET' | 'DELETE', path: string): Promise<unknown>;
}

/** Outcome of one health check, as `skiff status` reports it. */
export type CheckResult =
  | { readonly name: string; readonly healthy: true; readonly message: string }
  | { readonly name: string; readonly healthy: false; readonly message: string; readonly remedy: string };

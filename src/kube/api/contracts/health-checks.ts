/** A Node has this condition while a check of its agent fails. The first line of the message is the cause, and the rest the remedy. */
export const HEALTH_CONDITION = 'HealthCheckFailed';

/** The server's part in `skiff status`. These are not resources, so no admission webhook sees them. */
export const CHECK_PATHS = {
  /** Writes a key to the store, and deletes it. */
  store: '/skiff/checks/store',
  /** Connects to the kubelet of `?name=`. */
  kubelet: '/skiff/checks/kubelet',
  /** Has that node run its checks. */
  node: '/skiff/checks/node',
} as const;

/** For all checks of a node, on an idle machine. */
export const NODE_CHECKS_TIMEOUT_MS = 45_000;
export const MAX_CHECKS_BYTES = 256 << 10;

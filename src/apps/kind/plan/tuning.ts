// Tells the settings that only tune a component from those that change what the cluster does or allows.

/** Words in the names of flags and fields. */
const TUNING = [
  // Parallelism and rates.
  'concurrent|concurrency|parallel|parallelism|serialize|workers|threads|qps|burst|rate|inflight',
  // Timing.
  'period|interval|frequency|timeouts?|duration|ttl|delay|backoff|deadline|sync|resync|lease|leader-elect',
  // Caches, limits and housekeeping.
  'cache|batch|gc|threshold|tolerance|stabilization|conntrack|oom|bytes|max-streams|max-endpoints|max-images|max-open-files',
  'target-ram|content-type|media-type|apiserver-count|minimum-reclaim',
  // Logs and profiles.
  'v|vmodule|log|logging|(also)?logtostderr|stderrthreshold|debug|profiling|tracing|metrics?',
].join('|');

/** Also for the camelCase of configuration files, and the snake_case of containerd. */
export function isTuning(name: string): boolean {
  const words = name.replace(/(?<=[a-z\d])(?=[A-Z])|_/g, '-').toLowerCase();
  return new RegExp(`(^|-)(${TUNING})(-|$)`).test(words);
}

// Compares the build of the running processes with that of this command.

import { AGENT_VERSION_ANNOTATION } from '../../api/contracts/node-agent.ts';
import { nodes } from '../../api/core/v1.gen.ts';
import { unlessNotFound } from '../../api/machinery/errors.ts';
import type { Client } from '../../client/client.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import { isJsonObject } from '../../schema/json/json.ts';
import { type Installation, nodeIdentity, startCommand } from '../../supervisor/installation.ts';
import type { CheckResult } from '../../utils/check-result.ts';
import { skiffBuild } from '../../utils/version.ts';

export interface RunningBuild {
  /** "server", or "node NAME". */
  readonly process: string;
  /** Undefined for Skiff 0.1.0, which reported none. */
  readonly commit: string | undefined;
}

const commitIn = (build: string | undefined) => build?.split('+')[1];

/** A different build is only a warning: the cluster works, and a rolling upgrade passes through this state. */
export function compareBuilds(own: string, running: readonly RunningBuild[], restart: string): CheckResult {
  const others = running.filter(({ commit }) => commit !== commitIn(own));
  if (others.length === 0) return { name: 'version', healthy: true, message: own };
  const byCommit = Map.groupBy(others, ({ commit }) => (commit ? `commit ${commit}` : '0.1.0'));
  const listed = [...byCommit].map(([build, all]) => `${build} (${all.map(({ process }) => process).join(', ')})`);
  return {
    name: 'version',
    healthy: true,
    message: `this command is ${own}, but another build is running: ${listed.join(', ')}`,
    warning: `To run this build, restart Skiff: ${restart}`,
  };
}

/** Asks the API about this machine's server and nodes. */
export async function checkBuild(client: Client, installation: Installation): Promise<CheckResult> {
  const { paths, components, settings } = installation;
  const running: RunningBuild[] = [];
  if (components.includes('server')) {
    const version = await client.raw('/version');
    running.push({ process: 'server', commit: (isJsonObject(version) && String(version.gitCommit)) || undefined });
  }
  const first = components.includes('agent') ? [nodeIdentity(installation).name] : [];
  for (const name of [...first, ...(settings?.workers ?? []).map((worker) => worker.name)]) {
    const node = await client.resource(nodes).get('', name).catch(unlessNotFound);
    const build = node?.metadata.annotations?.[AGENT_VERSION_ANNOTATION];
    if (node) running.push({ process: `node ${name}`, commit: commitIn(build) });
  }
  return compareBuilds(skiffBuild, running, `${commandFor(paths, 'down')} && ${startCommand(installation)}`);
}

// The engine's network "kind". Scripts connect registries and other containers to it, which then reach the cluster by name.
import { loadDriverEngine } from '../../../machine/container-driver/exports.ts';
import type { EngineName } from '../../../machine/data-dir/driver-record.ts';

/** On a network that this command has created. */
const LABEL = 'dev.skiff.kind';

const networkName = (engine: EngineName) => process.env[`KIND_EXPERIMENTAL_${engine.toUpperCase()}_NETWORK`] || 'kind';

/** Returns its name. */
export async function ensureNetwork(name: EngineName): Promise<string> {
  const engine = new (await loadDriverEngine()).Engine(name);
  const network = networkName(name);
  const inspect = () => engine.run(['network', 'inspect', '--', network]);
  const create = () => engine.run(['network', 'create', `--label=${LABEL}=true`, '--', network]);
  // Another command may create it at the same time.
  await inspect().catch(() => create().catch((error: unknown) => inspect().catch(() => Promise.reject(error))));
  return network;
}

/** A network stays if another program has created it, or if any container, running or not, is connected to it. */
export async function removeNetwork(name: EngineName): Promise<void> {
  const engine = new (await loadDriverEngine()).Engine(name);
  const network = networkName(name);
  const own = await engine.run(['network', 'ls', `--filter=label=${LABEL}`, '--format={{.Name}}']);
  if (!own.split(/\r?\n/).includes(network)) return;
  const users = await engine.run(['ps', '--all', '--quiet', `--filter=network=${network}`]);
  // A parallel command may have been faster, or have started to use it.
  if (users.trim() === '') await engine.run(['network', 'rm', '--', network]).catch(() => {});
}

import { services } from '../../../../kube/api/core/v1.gen.ts';
import { parsePort } from '../../../../kube/component-base/cli/usage-error.ts';
import { chooseInstance, listOwn, publishersOf } from '../../../compose/exports.ts';
import type { PortFlags } from '../commands/port.ts';
import { running, withContainers } from '../shared/containers.ts';
import { portLocator } from '../shared/driver.ts';

export function port(flags: PortFlags, [service = '', given = '']: readonly string[]): Promise<void> {
  const number = parsePort(given);
  return withContainers(flags, [service], async ({ session, selected }) => {
    const instance = chooseInstance(running(selected), service, flags.index);
    const all = publishersOf(instance, await listOwn(session, services)).map(await portLocator(flags));
    const found = all.find(({ target, protocol }) => target === number && protocol === flags.protocol);
    const others = all.map(({ target, protocol }) => `${target}/${protocol}`).join(', ') || 'it publishes none';
    if (!found) throw new Error(`no port ${number}/${flags.protocol} for container ${instance.name}: ${others}`);
    console.log(`${found.address}:${found.published}`);
  });
}

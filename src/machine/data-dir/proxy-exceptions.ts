import { isHostLocal, rangesContain } from '../../lib/net/ip.ts';
import { localAddresses } from '../../lib/net/local-addresses.ts';
import { exemptFromProxy, proxyVariables } from '../../lib/net/proxy/current.ts';
import { SettingValues } from '../settings/values.ts';
import { machineDirOf } from './proxy.ts';
import { allFlags, rangeSettings, readSettings } from './settings.ts';

/** Exempts the cluster's names and ranges, and this machine. `given` are the flags of a server or an agent. */
export function exemptCluster(dataDir: string, given = new SettingValues()): void {
  if (!proxyVariables().NO_PROXY) return;
  const settings = readSettings(machineDirOf(dataDir));
  const values = new SettingValues([...(settings ? (allFlags(settings).serverFlags ?? []) : []), ...given.flags]);
  const ranges = [
    ...rangeSettings.map(({ key, flag }) => values.get(flag) ?? settings?.[key]),
    settings?.nodeCidr,
  ].flatMap((list) => list?.split(',') ?? []);
  const addresses = localAddresses().filter((address) => !isHostLocal(address) && !rangesContain(ranges, address));
  const external = [...values.items('external-address'), ...values.items('node-external-ip')];
  exemptFromProxy('.svc', `.${values.get('cluster-domain') ?? 'cluster.local'}`, ...ranges, ...addresses, ...external);
}

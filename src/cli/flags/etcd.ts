import type { Command } from 'commander';
import { parseWait } from '../usage-error.ts';
import { listOption } from './values.ts';

/** kube-apiserver's etcd flags: the server's EtcdFlags. */
export function addEtcdFlags(command: Command): Command {
  return command
    .optionsGroup('etcd, for high availability:')
    .addOption(listOption('--etcd-servers <urls>', 'comma-separated etcd members (default: the embedded store)'))
    .option('--etcd-prefix <prefix>', 'prefix of all keys, so that clusters can share an etcd (/registry)')
    .option('--etcd-cafile <file>', 'CA certificate that verifies the etcd members')
    .option('--etcd-certfile <file>', 'client certificate for etcd')
    .option('--etcd-keyfile <file>', 'key of the client certificate')
    .option(
      '--etcd-compaction-interval <duration>',
      'how long history is kept; 0 disables compaction (5m0s)',
      parseWait,
    );
}

import { Command } from 'commander';
import { table } from '../../component-base/cli/table.ts';
import { UsageError } from '../../component-base/cli/usage-error.ts';
import { defaultDataDir } from '../../data-dir/paths.ts';

interface RotateOptions {
  readonly dataDir: string;
  readonly ca?: boolean;
  readonly finish?: boolean;
}

export function certsCommand(): Command {
  const certs = new Command('certs').description('Inspect and rotate certificates');
  certs
    .command('status')
    .description('List certificates with subject and expiry')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .action(async ({ dataDir }: { readonly dataDir: string }) => {
      const { certificateStatus, isCaRotating } = await import('../../pki/certs.ts');
      const rows = certificateStatus(dataDir, Date.now()).map(({ name, subject, expires, daysLeft, signedBy }) => [
        name,
        subject,
        new Date(expires).toISOString().slice(0, 10),
        String(daysLeft),
        signedBy,
      ]);
      console.log(table([['NAME', 'SUBJECT', 'EXPIRES', 'DAYS', 'SIGNED BY'], ...rows]));
      if (isCaRotating(dataDir)) {
        console.log(
          '\nCA rotation is in progress. Once all clients trust the new CA, run: skiff certs rotate --ca --finish',
        );
      }
    });
  certs
    .command('rotate')
    .description('Reissue certificates; the server reloads them without a restart')
    .argument('[name...]', 'Certificates to reissue, as listed by "skiff certs status" (default: all except CAs)')
    .option('--ca', 'Rotate the CA; the previous CA stays trusted until --finish')
    .option('--finish', 'With --ca: stop trusting the previous CA')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .action(async (names: readonly string[], options: RotateOptions) => {
      const { finishCaRotation, rotateCa, rotateCertificates } = await import('../../pki/certs.ts');
      const { dataDir, ca = false, finish = false } = options;
      if (finish && !ca) throw new UsageError('--finish requires --ca.');
      if (ca && names.length > 0) throw new UsageError('--ca reissues all certificates and takes no names.');
      if (finish) {
        finishCaRotation(dataDir);
        console.log('CA rotation finished: the previous CA is no longer trusted.');
        return;
      }
      const outcome = await (ca ? rotateCa(dataDir) : rotateCertificates(dataDir, names));
      const what = ca ? 'The new CA' : 'The new certificates';
      console.log(outcome === 'done' ? `${what} took effect.` : `${what} will be issued when the server starts.`);
      if (!ca) return;
      console.log(`Clients that trust only the previous CA keep working. Update kubeconfigs with "skiff up" or "skiff kubeconfig" and
restart pods; joined nodes update automatically. Then run: skiff certs rotate --ca --finish`);
    });
  return certs;
}

// The short form of test/long/backup-contract.long.test.ts.
import { describe, test } from 'vitest';
import { useContract, whyNoContract } from '../backups/contract.ts';
import { directoryRepository } from '../backups/destination.ts';
import { corePromises } from '../backups/promises.ts';
import { NativeSite } from '../backups/site.ts';
import { unmet } from '../support/hosts/requirements.ts';

describe.skipIf(unmet(whyNoContract()))('backups of PostgreSQL with separate claims for its data and its WAL', () => {
  const contract = useContract({
    site: () => NativeSite.start(),
    destination: directoryRepository,
    classes: ['standard', 'standard'],
  });
  for (const [title, check] of Object.entries(corePromises)) test(title, () => check(contract()));
});

// Adds the native modules for Linux to dist. Part of "npm run prepare".
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { architectures } from './linux.ts';
import { addNativeModules } from './native-modules.ts';

const work = mkdtempSync(join(tmpdir(), 'skiff-native-'));
try {
  await addNativeModules(
    'dist/node_modules',
    architectures.map(({ cpu }) => cpu),
    work,
  );
} finally {
  rmSync(work, { recursive: true });
}

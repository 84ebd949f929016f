// Builds the package for "npm pack" and for installs from a git URL. Plain JavaScript, since it also runs where the
// development dependencies, Node 24 among them, are missing.
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';

if (!existsSync('node_modules/esbuild')) {
  console.error(
    'skiff: npm did not install the build tools. In a checkout, run "npm ci" first. ' +
      'For a global install from git, run: npm install -g "./$(npm pack --silent GIT_URL)"',
  );
  process.exit(1);
}
execSync('node scripts/build.ts && node scripts/build-types.ts && node scripts/release/bundle-native.ts', {
  stdio: 'inherit',
});

// Builds the package for "npm pack" and for installs from a git URL. Plain JavaScript, since it also runs where the
// development dependencies, Node 24 among them, are missing.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

function fail(message) {
  console.error(`skiff: ${message}`);
  process.exit(1);
}

if (!existsSync('node_modules/esbuild'))
  fail(
    'npm did not install the build tools. In a checkout, run "npm ci --include=dev" first. ' +
      'For a global install from git, install the file that this writes: npm pack --allow-git=all GIT_URL',
  );
// npm puts the package "node" first on PATH, if it ran that package's install script.
if (!process.features.typescript)
  fail(
    `Node.js ${process.version} cannot run the build, and npm did not install Node.js 24. ` +
      'Run: npm rebuild node --ignore-scripts=false',
  );
// For a git URL, npm runs this when it installs the clone's dependencies, and again when it packs the clone.
if (process.env._PACOTE_NO_PREPARE_ && !process.env.npm_package_resolved) process.exit(0);
for (const script of ['scripts/build.ts', 'scripts/build-types.ts', 'scripts/release/bundle-native.ts'])
  if (spawnSync(process.execPath, [script], { stdio: 'inherit' }).status !== 0) fail(`${script} failed.`);

import packageJson from '../../package.json' with { type: 'json' };

/**
 * A statement for the top of a bundle that runs `fail` on an unsupported Node, with the variable `message` set. It
 * must parse on old versions, and run before any code that needs a new one.
 */
export function nodeVersionGuard(fail: string): string {
  const minimum = packageJson.engines.node.replace('>=', '');
  const [major, minor] = minimum.split('.');
  return `{
  const [major, minor] = process.versions.node.split(".").map(Number);
  if (major < ${major} || (major === ${major} && minor < ${minor})) {
    const message = "skiff: Node.js ${minimum} or newer is required, but " + process.execPath + " is " + process.version + ".";
    ${fail}
  }
}`;
}

// Rewrites the forms that kind's parser takes and Commander does not.

/** All other flags take a value. */
const isSwitch = (flag: string) => /^(--(retain|internal|quiet|all|all-clusters|help|version)|-[qAh])$/.test(flag);

/** "--retain=false" and "-v=3" */
function splitValue(arg: string): string[] {
  const [, flag = '', value] = /^(.*)=(true|false)$/.exec(arg) ?? [];
  if (isSwitch(flag)) return value === 'true' ? [flag] : [];
  return /^-[nv]=/.test(arg) ? [arg.slice(0, 2), arg.slice(3)] : [arg];
}

/** Flags may precede either word of their command, as in "load --name a docker-image". */
export function asCommanderArgs(args: readonly string[]): string[] {
  const [command, rest]: [string[], string[]] = [[], []];
  let isValue = false;
  for (const arg of args.flatMap(splitValue)) {
    (command.length < 2 && !isValue && !arg.startsWith('-') ? command : rest).push(arg);
    isValue = !isValue && /^(--[^=]+|-\w)$/.test(arg) && !isSwitch(arg);
  }
  return [...command, ...rest];
}

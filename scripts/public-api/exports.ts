// Lists the package's exports and every member that a program can reach through them.
import { join } from 'node:path';
import {
  API,
  type Checker,
  ModifierFlags,
  NodeBuilderFlags,
  SignatureKind,
  SymbolFlags,
  type Symbol as TsSymbol,
  type Type,
} from 'typescript/unstable/sync';
import type { Entries } from './report.ts';

/** `files` maps an import specifier, such as "skiff/client", to its source file below `root`. */
export function exportEntries(root: string, config: string, files: Readonly<Record<string, string>>): Entries {
  const api = new API({ cwd: root });
  try {
    const [project] = api.updateSnapshot({ openProjects: [join(root, config)] }).getProjects();
    if (!project) throw new Error(`cannot open ${config}`);
    const { checker, program } = project;
    const walker = new Walker(checker);
    for (const [specifier, file] of Object.entries(files)) {
      const source = program.getSourceFile(join(root, file));
      const module = source && checker.getSymbolAtLocation(source);
      if (!module) throw new Error(`${file} is not a module of ${config}`);
      for (const symbol of checker.getExportsOfModule(module)) walker.addExport(specifier, symbol);
    }
    return walker.entries;
  } finally {
    api.close();
  }
}

/** Kubernetes' types are left out: they are generated from the type model, and checked in. */
const isOwn = ({ declarations: [first] }: TsSymbol): boolean =>
  first !== undefined && !/\/node_modules\/|\.gen\.ts$/.test(first.path);

class Walker {
  readonly entries = new Map<string, string>();
  readonly #visited = new Set<string>();
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  addExport(specifier: string, exported: TsSymbol): void {
    const symbol = exported.flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(exported) : exported;
    const key = `export ${specifier} ${exported.name}`;
    if (symbol.flags & SymbolFlags.Module) {
      const names = this.#checker.getExportsOfModule(symbol).map(({ name }) => name);
      this.entries.set(key, 'namespace');
      for (const name of names) this.entries.set(`${key}.${name}`, '');
      return;
    }
    if (symbol.flags & SymbolFlags.Type) {
      const type = this.#checker.getDeclaredTypeOfSymbol(symbol);
      const parts = type.isUnionType() && isOwn(symbol) ? type.getTypes().map((part) => this.#text(part)) : [];
      this.entries.set(key, parts.length > 0 ? `type ${parts.join(' | ')}` : 'type');
      this.#visit(type, exported.name);
    }
    const value = symbol.flags & SymbolFlags.Value ? this.#checker.getTypeOfSymbol(symbol) : undefined;
    if (value) {
      this.entries.set(key, this.#text(value));
      this.#visit(value, exported.name, symbol.flags & SymbolFlags.Class ? `${exported.name}.static` : undefined);
    }
  }

  #text(type: Type): string {
    const text = this.#checker.typeToString(type, undefined, NodeBuilderFlags.NoTruncation);
    return text.replace(/import\("[^"]*"\)\./g, '');
  }

  /** An anonymous type takes its name from `path`, the member or parameter that has it. */
  #visit(type: Type, path: string, name?: string): void {
    const alias = type.getAliasSymbol();
    const named = [alias, type.getSymbol()].find((symbol) => symbol && symbol.flags & NAMED && isOwn(symbol));
    const owner = name ?? named?.name ?? path;
    const typeArguments = type.isTypeReference() ? this.#checker.getTypeArguments(type) : [];
    if (!this.#isFirstVisit(`${type.id}`)) return;
    for (const argument of [...typeArguments, ...type.getAliasTypeArguments()]) this.#visit(argument, path);
    // A generic type is listed once, with its type parameters.
    const declared = named && !name ? this.#checker.getDeclaredTypeOfSymbol(named) : type;
    if (named && !name && !this.#isFirstVisit(`symbol ${named.id}`)) return;
    if (declared.isUnionType() || declared.isIntersectionType()) {
      for (const part of declared.getTypes()) this.#visit(part, owner);
    } else if (declared.isObjectType()) {
      this.#visitSignatures(declared, owner);
      this.#visitMembers(declared, owner);
    }
  }

  #isFirstVisit(key: string): boolean {
    return !this.#visited.has(key) && Boolean(this.#visited.add(key));
  }

  #visitSignatures(type: Type, owner: string): void {
    const symbol = type.getSymbol();
    if (symbol && !isOwn(symbol)) return;
    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) {
      for (const signature of this.#checker.getSignaturesOfType(type, kind)) {
        for (const [index, parameter] of signature.getParameters().entries()) {
          const parameterType = this.#checker.getTypeOfSymbol(parameter);
          if (!parameterType) continue;
          if (kind === SignatureKind.Construct)
            this.entries.set(`member ${owner}(${index})`, this.#text(parameterType));
          this.#visit(parameterType, `${owner}(${index})`);
        }
        const result = this.#checker.getReturnTypeOfSignature(signature);
        if (result) this.#visit(result, `${owner}()`);
      }
    }
  }

  #visitMembers(type: Type, owner: string): void {
    for (const member of this.#checker.getPropertiesOfType(type)) {
      const memberType = isOwn(member) && isPublic(member) ? this.#checker.getTypeOfSymbol(member) : undefined;
      if (!memberType) continue;
      // The compiler numbers its names of well-known symbols.
      const path = `${owner}.${member.name.replace(/^__@(\w+)@\d+$/, '[Symbol.$1]')}`;
      this.entries.set(`member ${path}`, this.#text(memberType));
      this.#visit(memberType, path);
    }
  }
}

const NAMED = SymbolFlags.Interface | SymbolFlags.Class | SymbolFlags.TypeAlias;

function isPublic(member: TsSymbol): boolean {
  const node = member.valueDeclaration?.resolve();
  const modifiers = node && 'modifierFlags' in node && typeof node.modifierFlags === 'number' ? node.modifierFlags : 0;
  return !member.name.includes('#') && !(modifiers & ModifierFlags.NonPublicAccessibilityModifier);
}

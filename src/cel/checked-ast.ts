import type { Ast } from './ast.ts';
import type { FunctionDeclaration } from './environment.ts';
import type { CelType } from './types.ts';

/** What a name or a call turned out to mean. */
export type Reference =
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'type'; readonly type: CelType }
  /** The function's full name, whether the call's target is an argument, and the overloads that may be meant. */
  | {
      readonly kind: 'function';
      readonly declaration: FunctionDeclaration;
      readonly overloads: readonly string[];
      readonly member: boolean;
    };

export interface CheckedAst extends Ast {
  /** By node id. */
  readonly types: ReadonlyMap<number, CelType>;
  readonly references: ReadonlyMap<number, Reference>;
  /** Of the whole. */
  readonly type: CelType;
}

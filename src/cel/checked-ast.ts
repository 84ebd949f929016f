import type { Ast } from './ast.ts';
import type { FunctionDeclaration } from './environment.ts';
import type { CelType } from './types.ts';

/** What a name or call resolved to. */
export type Reference =
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'type'; readonly type: CelType }
  /** The declaration, the candidate overloads, and whether the call's target is an argument. */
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
  /** The type of the whole expression. */
  readonly type: CelType;
}

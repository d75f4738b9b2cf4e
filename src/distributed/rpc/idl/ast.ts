/**
 * Syntax tree of an interface file: names are not resolved yet, and expressions not evaluated.
 *
 * @see RFC 4506 §6.3 and RFC 5531 §12.2 for the grammar
 */
import type { SourceSpan } from './source.ts'

export interface Identifier {
  readonly text: string
  readonly span: SourceSpan
}

export type Expression =
  | { readonly kind: 'number'; readonly value: bigint; readonly span: SourceSpan }
  | { readonly kind: 'string'; readonly value: string; readonly span: SourceSpan }
  | { readonly kind: 'name'; readonly name: string; readonly span: SourceSpan }
  | {
      readonly kind: 'unary'
      readonly operator: string
      readonly operand: Expression
      readonly span: SourceSpan
    }
  | {
      readonly kind: 'binary'
      readonly operator: string
      readonly left: Expression
      readonly right: Expression
      readonly span: SourceSpan
    }

/** Types that are a single value on the wire. `char` and `short` are encoded as an int of the same signedness. */
export type Primitive =
  'int' | 'unsigned int' | 'hyper' | 'unsigned hyper' | 'float' | 'double' | 'quadruple' | 'bool'

export type TypeSyntax =
  | { readonly kind: 'primitive'; readonly primitive: Primitive; readonly span: SourceSpan }
  | { readonly kind: 'named'; readonly name: Identifier }
  | { readonly kind: 'opaque'; readonly span: SourceSpan }
  | { readonly kind: 'string'; readonly span: SourceSpan }
  | { readonly kind: 'void'; readonly span: SourceSpan }
  | { readonly kind: 'inline'; readonly body: BodySyntax; readonly span: SourceSpan }

/** `T name`, `T *name`, `T name[N]`, `T name<N>`. */
export type Shape = 'plain' | 'optional' | 'fixed' | 'variable'

export interface Declaration {
  readonly type: TypeSyntax
  /** `null` where a name may be left out. */
  readonly name: Identifier | null
  readonly shape: Shape
  /** Size bound: always present for `fixed`, optional for `variable`. */
  readonly bound: Expression | null
  readonly doc: string | null
}

export interface EnumMember {
  readonly name: Identifier
  /** Explicit value; `null` means the previous member's value plus one. */
  readonly value: Expression | null
  readonly doc: string | null
}

export interface UnionArm {
  /** Case labels; empty for the `default` arm. */
  readonly cases: readonly Expression[]
  readonly isDefault: boolean
  /** `null` for `void`. */
  readonly declaration: Declaration | null
  readonly span: SourceSpan
  readonly doc: string | null
}

export type BodySyntax =
  | { readonly kind: 'enum'; readonly members: readonly EnumMember[] }
  | { readonly kind: 'struct'; readonly fields: readonly Declaration[] }
  | { readonly kind: 'union'; readonly discriminant: Declaration; readonly arms: readonly UnionArm[] }

export interface Procedure {
  readonly name: Identifier
  readonly result: Declaration
  /** Empty for `(void)`. */
  readonly parameters: readonly Declaration[]
  readonly number: Expression
  readonly doc: string | null
}

export interface Version {
  readonly name: Identifier
  readonly procedures: readonly Procedure[]
  readonly number: Expression
  readonly doc: string | null
}

export type Definition =
  | {
      readonly kind: 'const'
      readonly name: Identifier
      readonly value: Expression
      readonly doc: string | null
      /** See `MacroConstant`. */
      readonly passedThrough: boolean
      readonly isMacro: boolean
    }
  | { readonly kind: 'typedef'; readonly declaration: Declaration; readonly doc: string | null }
  | {
      readonly kind: 'type'
      readonly name: Identifier
      readonly body: BodySyntax
      readonly doc: string | null
    }
  | {
      readonly kind: 'program'
      readonly name: Identifier
      readonly versions: readonly Version[]
      readonly number: Expression
      readonly doc: string | null
    }

/** Words that cannot be names. RFC 4506 §6.3 note 2, RFC 5531 §12.3, and what rpcgen adds. */
export const KEYWORDS: ReadonlySet<string> = new Set(
  (
    'bool case const default double quadruple enum float hyper int opaque string struct switch typedef union unsigned void ' +
    'program version char short long'
  ).split(' '),
)

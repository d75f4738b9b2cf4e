/** A fully resolved interface: the input of the emitters. */
import type { Primitive } from './ast.ts'
import type { SourceSpan } from './source.ts'

/** The TypeScript representation of a value, as chosen by a tag in a comment (`@number`, `@view`, ...) or an option. */
export interface ValueStyle {
  readonly hyper: 'bigint' | 'number'
  readonly string: 'utf8' | 'latin1'
  readonly opaque: 'bytes' | 'view'
}

export type WireType =
  | { readonly kind: 'void' }
  | { readonly kind: 'primitive'; readonly primitive: Primitive; readonly style: ValueStyle }
  | { readonly kind: 'named'; readonly type: NamedType }
  | { readonly kind: 'string'; readonly max: number | null; readonly style: ValueStyle }
  | {
      readonly kind: 'opaque'
      readonly isFixed: boolean
      readonly size: number | null
      readonly style: ValueStyle
    }
  | {
      readonly kind: 'array'
      readonly element: WireType
      readonly isFixed: boolean
      readonly size: number | null
    }
  | { readonly kind: 'optional'; readonly element: WireType }

export interface IdlField {
  readonly name: string
  readonly type: WireType
  readonly doc: string | null
  readonly span: SourceSpan
}

export interface IdlEnumMember {
  readonly name: string
  readonly value: number
  readonly doc: string | null
}

export interface ResolvedArm {
  /** Discriminant values of this arm, each with its name if it was written as one. */
  readonly cases: readonly { readonly value: number; readonly name: string | null }[]
  readonly isDefault: boolean
  /** `null` for void. */
  readonly field: IdlField | null
  readonly doc: string | null
}

export type TypeBody =
  | { readonly kind: 'alias'; readonly type: WireType }
  | { readonly kind: 'enum'; readonly members: readonly IdlEnumMember[] }
  | { readonly kind: 'struct'; readonly fields: readonly IdlField[] }
  | { readonly kind: 'union'; readonly discriminant: IdlField; readonly arms: readonly ResolvedArm[] }

export interface NamedType {
  readonly name: string
  readonly doc: string | null
  readonly span: SourceSpan
  /** Whether C programs get the type from their headers; if so, it is emitted only if used. */
  readonly isPredeclared: boolean
  /** Set once, when all names are known. */
  body: TypeBody
  /**
   * Whether this struct is a linked-list node: its last field points to the next node, and the struct is used only in
   * lists. The list becomes an array in TypeScript.
   */
  isListEntry: boolean
}

export interface Constant {
  readonly name: string
  readonly value: bigint | string
  readonly doc: string | null
  readonly isPredeclared: boolean
}

export interface ResolvedProcedure {
  readonly name: string
  readonly number: number
  readonly parameters: readonly IdlField[]
  readonly result: WireType
  readonly doc: string | null
  readonly isIdempotent: boolean
}

export interface ResolvedVersion {
  readonly name: string
  readonly number: number
  readonly procedures: readonly ResolvedProcedure[]
  readonly doc: string | null
}

export interface IdlProgram {
  readonly name: string
  readonly number: number
  readonly versions: readonly ResolvedVersion[]
  readonly doc: string | null
}

export interface IdlInterface {
  readonly constants: readonly Constant[]
  readonly types: readonly NamedType[]
  readonly programs: readonly IdlProgram[]
}

/** Follows plain typedef aliases to the underlying type. */
export function resolveAliases(type: WireType): WireType {
  for (let hops = 0; type.kind === 'named' && type.type.body.kind === 'alias' && hops < 1_000; hops++)
    type = type.type.body.type
  return type
}

/** The types that a body holds directly. */
export function typesIn(body: TypeBody): readonly WireType[] {
  switch (body.kind) {
    case 'alias':
      return [body.type]
    case 'enum':
      return []
    case 'struct':
      return body.fields.map(({ type }) => type)
    case 'union':
      return [
        body.discriminant.type,
        ...body.arms.flatMap(({ field }) => (field === null ? [] : [field.type])),
      ]
  }
}

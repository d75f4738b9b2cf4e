/** The arms of a union as TypeScript sees them: which values of the discriminant each has. */
import {
  type IdlEnumMember,
  type IdlField,
  type ResolvedArm,
  resolveAliases,
  type TypeBody,
} from './model.ts'
import { memberName } from './names.ts'
import { type TypeScriptNames, underlyingEnum } from './typescript-names.ts'

export type UnionBody = Extract<TypeBody, { kind: 'union' }>

/** A union of TypeScript types, or all of another type except that union. */
export interface TypeChoice {
  readonly members: readonly string[]
  readonly excludedFrom?: string
}

interface ArmText {
  readonly field: IdlField | null
  /** Values of the discriminant, as written after `case`; empty for the default arm. */
  readonly cases: readonly string[]
  /** The type of the discriminant in this arm. */
  readonly type: TypeChoice
}

interface UnionText {
  readonly arms: readonly ArmText[]
  /** The last arm, which covers all other values. */
  readonly defaultArm: ArmText | null
  /**
   * Whether the discriminant is a number. TypeScript cannot exclude values from `number`, so the type of `rest` then
   * includes the other arms' values.
   */
  readonly isNumber: boolean
}

export function unionText(body: UnionBody, names: TypeScriptNames): UnionText {
  const { discriminant } = body
  const all = allValues(discriminant)
  const cased = body.arms.filter(({ isDefault }) => !isDefault)
  const taken = new Set(cased.flatMap(({ cases }) => cases.map(({ value }) => value)))
  const left = all === null ? null : all.filter(value => !taken.has(value))
  const arms = cased.map(arm => armText(arm, discriminant, names))
  const standard = body.arms.find(({ isDefault }) => isDefault)
  const hasRest = standard !== undefined && (left === null || left.length > 0)
  const defaultArm = hasRest
    ? { field: standard.field, cases: [], type: restType(discriminant, arms, left, names) }
    : null
  return { arms, defaultArm, isNumber: all === null }
}

/** The values that a discriminant can have; `null` for a number. */
function allValues({ type }: IdlField): number[] | null {
  const of = underlyingEnum(type)
  if (of?.body.kind === 'enum') return [...new Set(of.body.members.map(({ value }) => value))]
  const real = resolveAliases(type)
  return real.kind === 'primitive' && real.primitive === 'bool' ? [0, 1] : null
}

function armText({ cases, field }: ResolvedArm, discriminant: IdlField, names: TypeScriptNames): ArmText {
  const texts = cases.map(({ value, name }) => valueText(value, name, discriminant, names))
  return { field, cases: texts, type: { members: texts.map(literalType) } }
}

function literalType(text: string): string {
  return text.includes('.') ? `typeof ${text}` : text
}

function valueText(value: number, name: string | null, { type }: IdlField, names: TypeScriptNames): string {
  const of = underlyingEnum(type)
  if (of?.body.kind === 'enum') {
    const member = findMember(of.body.members, value, name)
    return `${names.type(of)}.${memberName(member.name)}`
  }
  const real = resolveAliases(type)
  return real.kind === 'primitive' && real.primitive === 'bool' ? String(value === 1) : String(value)
}

const BY_VALUE = new WeakMap<readonly IdlEnumMember[], ReadonlyMap<number, readonly IdlEnumMember[]>>()

/** Returns the enum member with this value and name, or else the first member with this value. */
function findMember(members: readonly IdlEnumMember[], value: number, name: string | null): IdlEnumMember {
  const byValue = BY_VALUE.getOrInsertComputed(members, () => Map.groupBy(members, member => member.value))
  const own = byValue.get(value)!
  return (own.find(one => one.name === name) ?? own[0])!
}

function restType(
  discriminant: IdlField,
  arms: readonly ArmText[],
  left: readonly number[] | null,
  names: TypeScriptNames,
): TypeChoice {
  if (left === null) return { members: ['number'] }
  const of = underlyingEnum(discriminant.type)
  if (of !== null && arms.length === 0) return { members: [names.type(of)] }
  if (of === null || left.length <= arms.length)
    return { members: left.map(value => literalType(valueText(value, null, discriminant, names))) }
  return { members: arms.flatMap(({ type }) => type.members), excludedFrom: names.type(of) }
}

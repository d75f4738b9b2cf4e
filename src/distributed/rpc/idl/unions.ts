/** Resolves unions: maps each discriminant value to its arm (RFC 4506 §4.15). */
import type { BodySyntax, Declaration, UnionArm } from './ast.ts'
import type { Constants } from './constants.ts'
import { readTags } from './doc-tags.ts'
import { type IdlField, type ResolvedArm, resolveAliases, type TypeBody } from './model.ts'
import type { Problems } from './source.ts'

/** The parts of the enclosing interface that a union needs. */
interface UnionContext {
  readonly problems: Problems
  readonly constants: Constants
  field(declaration: Declaration, owner: string): IdlField
}

interface Range {
  readonly min: bigint
  readonly max: bigint
  /** The values of an enum discriminant; `null` for other types. */
  readonly members: ReadonlySet<number> | null
}

const INT: Range = { min: -(2n ** 31n), max: 2n ** 31n - 1n, members: null }

export function resolveUnion(
  body: Extract<BodySyntax, { kind: 'union' }>,
  owner: string,
  resolver: UnionContext,
): TypeBody {
  const discriminant = resolver.field(body.discriminant, owner)
  const range = rangeOf(discriminant)
  if (range === null)
    resolver.problems.error(discriminant.span, 'a discriminant is an int, an unsigned int, a bool or an enum')
  const arms = body.arms.map(arm => resolveArm(arm, owner, resolver, range ?? INT))
  checkCases(body.arms, arms, resolver)
  return { kind: 'union', discriminant, arms: renameClashingArms(discriminant, arms) }
}

/**
 * Renames an arm that has the discriminant's name (RFC 5531 §9, `rejected_reply`). C puts the two in different structs;
 * here they share one object.
 */
function renameClashingArms(discriminant: IdlField, arms: readonly ResolvedArm[]): readonly ResolvedArm[] {
  const taken = new Set(arms.map(({ field }) => field?.name))
  let name = `${discriminant.name}_`
  while (taken.has(name)) name += '_'
  return arms.map(arm =>
    arm.field?.name === discriminant.name ? { ...arm, field: { ...arm.field, name } } : arm,
  )
}

function resolveArm(arm: UnionArm, owner: string, resolver: UnionContext, range: Range): ResolvedArm {
  const cases = arm.cases.flatMap(expression => {
    const value = resolver.constants.number(expression, 'a case', range.min, range.max)
    if (value === null) return []
    if (range.members !== null && !range.members.has(value))
      resolver.problems.error(expression.span, `the enum of the discriminant has no ${value}`)
    return [{ value, name: expression.kind === 'name' ? expression.name : null }]
  })
  const field = arm.declaration === null ? null : resolver.field(arm.declaration, owner)
  return { cases, isDefault: arm.isDefault, field, doc: readTags(field?.doc ?? arm.doc).doc }
}

/** @returns `null` for a type that cannot be a discriminant; an unknown type has already been reported */
function rangeOf({ type }: IdlField): Range | null {
  const real = resolveAliases(type)
  if (real.kind === 'void') return INT
  if (real.kind === 'named' && real.type.body.kind === 'enum')
    return { ...INT, members: new Set(real.type.body.members.map(({ value }) => value)) }
  if (real.kind !== 'primitive') return null
  if (real.primitive === 'int') return INT
  if (real.primitive === 'unsigned int') return { min: 0n, max: 2n ** 32n - 1n, members: null }
  return real.primitive === 'bool' ? { min: 0n, max: 1n, members: null } : null
}

function checkCases(
  written: readonly UnionArm[],
  arms: readonly ResolvedArm[],
  resolver: UnionContext,
): void {
  const seen = new Set<number>()
  let defaults = 0
  arms.forEach((arm, at) => {
    const { span, cases } = written[at]!
    if (arm.isDefault && ++defaults > 1) resolver.problems.error(span, 'there is a default already')
    arm.cases.forEach(({ value }, index) => {
      if (seen.has(value))
        resolver.problems.error(cases[index]?.span ?? span, `there is an arm for ${value} already`)
      seen.add(value)
    })
  })
}

/** A definition stops the running one of its name. That replaces a protocol, but for unrelated ones it is a mistake. */
import { StackError } from '../base/errors.ts'
import { errorLocation, isReloadOf, withLocation } from '../base/user-code.ts'
import type { ModuleSupervisor } from '../checks/module-supervisor.ts'
import { isProtocol } from './custom.ts'

/**
 * @param whose - says who has each of them
 * @throws StackError `ERR_ADDR_IN_USE`, unless they are versions of one definition
 */
export function refuseDuplicateName(
  former: object,
  definition: { readonly name: string },
  hint: string,
  whose: readonly [first: string, second: string] = ['', ''],
): void {
  if (former === definition || isReloadOf(former, definition)) return
  const first = withLocation(`one is running${whose[0]}`, errorLocation(former, null))
  const second = withLocation(
    `a second protocol${whose[1]} is named "${definition.name}"`,
    errorLocation(definition, null),
  )
  throw new StackError('ERR_ADDR_IN_USE', `${second}, and ${first}`, { hint })
}

/** Whether `owner` is open, and `other` is neither it nor its next version, which opens before it closes. */
export function conflictsWith(
  { queue: owner }: ModuleSupervisor,
  { queue: other }: ModuleSupervisor,
): boolean {
  if (owner.removed || owner === other) return false
  return owner.stream !== other.stream || owner.info === other.info || owner.info.name !== other.info.name
}

/**
 * Checks the protocols among a file's exports against each other, and against those of other files.
 * @param conflictOf - finds a definition that the file must not replace
 */
export function refuseDuplicateNames(
  modules: readonly object[],
  conflictOf?: (name: string) => object | undefined,
): void {
  const definitions = modules.flatMap(info => (isProtocol(info) ? info.definition : []))
  for (const definition of definitions)
    for (const former of [
      definitions.find(({ name }) => name === definition.name),
      conflictOf?.(definition.name),
    ])
      if (former) refuseDuplicateName(former, definition, 'define it once, or give each its own name')
}

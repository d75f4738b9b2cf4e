/** Patches that hold only for the code of hosts. The test's body keeps the state of its runner. */
import { type Life, outsideLives, perLife } from '../life.ts'
import type { Patches, Replacement, Untyped } from '../patches.ts'
import { divide } from '../program/globals.ts'

export function swapForHosts(patches: Patches, object: object, key: string, replacement: Replacement): void {
  patches.swap(object, key, function (life, args, original) {
    return life.node ? replacement.call(this, life, args, original) : original.apply(this, args)
  })
}

/** Gives each host its own values of some properties. They begin as the runner's, unless `first` has them. */
export function divideForHosts(
  patches: Patches,
  object: Untyped,
  keys: string[],
  first?: () => object,
): void {
  const copy = (): object => Object.fromEntries(keys.map(key => [key, object[key]]))
  const ownerIn = perLife(life => life.node && { ...outsideLives(copy), ...first?.() })
  for (const key of keys) divide(patches, object, key, ownerIn)
}

/** Calls back at the end of a life, or at once: code can go on after `process.exit()`. */
export function atEnd(life: Life, ending: () => unknown): void {
  if (life.isDead) ending()
  else life.onEnd(ending)
}

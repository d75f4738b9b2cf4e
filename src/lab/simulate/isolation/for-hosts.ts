/** Patches that hold only for the code of hosts. The test's body keeps the state of its runner. */
import { outsideIncarnations, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import type { Patches, Replacement, Untyped } from '../patches.ts'
import { isolate } from '../program/globals.ts'

export function swapForHosts(patches: Patches, object: object, key: string, replacement: Replacement): void {
  patches.swap(object, key, function (incarnation, args, original) {
    return incarnation.node ? replacement.call(this, incarnation, args, original) : original.apply(this, args)
  })
}

/** Gives each host its own values of some properties. They begin as the runner's, unless `first` has them. */
export function isolatePerHost(
  patches: Patches,
  object: Untyped,
  keys: string[],
  first?: () => object,
): void {
  const copy = (): object => Object.fromEntries(keys.map(key => [key, object[key]]))
  const ownerIn = perIncarnation(
    incarnation => incarnation.node && { ...outsideIncarnations(copy), ...first?.() },
  )
  for (const key of keys) isolate(patches, object, key, ownerIn)
}

/** Calls back at the end of an incarnation, or at once: code can go on after `process.exit()`. */
export function atEnd(incarnation: ProgramIncarnation, handler: () => unknown): void {
  if (incarnation.isDead) handler()
  else incarnation.onEnd(handler)
}

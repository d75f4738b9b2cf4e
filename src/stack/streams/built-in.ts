/** Distinguishes Putnext's own modules from those of users, whose calls are checked. */

/** A module may come from another copy of Putnext than the node's. */
const BUILT_IN = Symbol.for('putnext.builtIn')
const DERIVED = Symbol.for('putnext.builtInCode')
const KEYS = Symbol.for('putnext.builtInKeys')

/**
 * Declares a module or driver as built in. It must then use the unchecked calls, and not those that users get. A
 * copy of the declaration is not built in, so a user's module that is derived from one of ours is still checked.
 */
export function builtIn<Info extends object>(info: Info): Info {
  return Object.defineProperties(info, {
    [BUILT_IN]: { value: true },
    [DERIVED]: { value: true, enumerable: true },
    [KEYS]: { value: Object.keys(info), enumerable: true },
  })
}

/** Returns true for a built-in module, and for a copy of one. Both may use the unchecked calls. */
export const hasBuiltInCode = (info: object): boolean => DERIVED in info

/** The members that a module has copied from a built-in one. Some of them are not offered to users. */
export const builtInKeysOf = (info: { [KEYS]?: readonly string[] } & object): readonly string[] | undefined =>
  info[KEYS]

export const isBuiltIn = (info: object): boolean => Object.hasOwn(info, BUILT_IN)

/** The files from which users' modules were loaded. */
export const moduleFiles = new WeakMap<object, string>()

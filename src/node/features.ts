/**
 * The core imports no feature, such as the store or certificates. It is given their list as an argument.
 * `src/entry/features.ts` has the product's list.
 */

export interface Feature {
  readonly name: string
}

/** Features take their turns at each hook in this order. Their services start in it, and end in the reverse. */
export type Features = readonly Feature[]

/** A hook that has nothing to do returns no promise, so that it does not change the order of a simulation. */
export type HookWork = Promise<void> | undefined

/** The features, typed with the optional hooks that one folder declares. `ProductFeature` must extend `Hooks`. */
export const hooksOf = <Hooks>(features: Features): readonly Hooks[] => features as readonly Hooks[]

/** Returns a function that makes a table or a schema once for each list. */
export function perFeatures<Made>(make: (features: Features) => Made): (features: Features) => Made {
  const cache = new WeakMap<Features, Made>()
  return features => cache.getOrInsertComputed(features, make)
}

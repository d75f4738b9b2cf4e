// Central management: keep a node's settings the same as those at the centre.
// Check it with: putnext course check management

const textOf = bytes => Buffer.from(bytes).toString()

/** Returns the centre's settings as a Map, and the number of the last change that they contain. */
export async function snapshot(centre) {
  const { revision, range } = await centre.look({ key: 'config/', end: 'config0' })
  return { number: Number(revision), values: new Map(range.values.map(one => [one.key, textOf(one.value)])) }
}

/**
 * Yields { key, value } for each change from the one with this number on, and waits for more. A value of null
 * removes the key. Without a number it begins with the next change. The centre forgets old changes, and then it throws.
 */
export async function* changesFrom(centre, number = 0) {
  for await (const { changes } of centre.watch('config/', number))
    for (const { now } of changes)
      yield { key: now.key, value: now.createRevision === 0n ? null : textOf(now.value) }
}

/**
 * Runs from a node's start to its end. `settings` is a Map with the node's settings from before it was switched off.
 * The node serves with them all the time, also while the centre is away.
 */
export async function follow(centre, settings) {
  // The hole begins.
  const { number, values } = await snapshot(centre)
  settings.clear()
  for (const [key, value] of values) settings.set(key, value)
  for await (const { key, value } of changesFrom(centre, number + 1))
    if (value === null) settings.delete(key)
    else settings.set(key, value)
  // The hole ends.
}

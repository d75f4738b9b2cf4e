/** A link's impairment as one record, for outlines and maps. `ra.rate` is the rate of the direction that ra sends. */

type LinkValues = Readonly<Record<string, string>>

/** @returns null if no sender has a value */
export function joinDirections(
  senders: readonly (readonly [node: string, values: LinkValues])[],
): LinkValues | null {
  const entries = senders.flatMap(([node, values]) =>
    Object.entries(values).map(([key, value]) => {
      const isCommon = senders.every(([, other]) => other[key] === value)
      return [isCommon ? key : `${node}.${key}`, `${value}`]
    }),
  )
  return entries.length === 0 ? null : Object.fromEntries(entries)
}

/** The values of one sender, from such a record or from the options of an event. */
export const directionOf = (values: LinkValues, node: string): LinkValues =>
  Object.fromEntries(
    Object.entries(values)
      .map(([key, value]) => [key.startsWith(`${node}.`) ? key.slice(node.length + 1) : key, value] as const)
      .filter(([key]) => !key.includes('.') && key !== 'from' && key !== 'for'),
  )

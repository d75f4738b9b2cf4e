/** Names of a segment's bridges in the lab's fabric: one bridge, or one per group if the lab is partitioned. */
import { createHash } from 'node:crypto'

/** Longest name of a kernel interface. */
const NAME_MAX = 15

/** @param part - 0 for the segment itself */
export function bridgeName(segment: { readonly name: string }, part = 0): string {
  const { name } = segment
  if (part === 0) return name
  const end = `.p${part}`
  if (name.length + end.length <= NAME_MAX) return name + end
  // Use a hash, so that long names with a common prefix stay distinct.
  const hash = createHash('sha256').update(name).digest('hex')
  return hash.slice(0, NAME_MAX - end.length) + end
}

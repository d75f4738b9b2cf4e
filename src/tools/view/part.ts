/** The page that a node serves about itself. */
import type { NodePart } from '../../node/part.ts'

export const pagePart: NodePart = {
  name: 'page',
  order: 130,
}

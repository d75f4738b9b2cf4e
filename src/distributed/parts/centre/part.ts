/** The centre, and the nodes that it manages. */
import type { LabPart } from '../../../lab/part.ts'

export const centrePart: LabPart = {
  name: 'centre',
  order: 100,
}

/** Elections, fallacies and attacks, for teaching. */
import type { LabPart } from '../../../lab/part.ts'

export const lecturePart: LabPart = {
  name: 'lecture',
  order: 50,
}

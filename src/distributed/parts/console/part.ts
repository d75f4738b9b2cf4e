/** The console, and the power of machines. */
import type { LabPart } from '../../../lab/part.ts'

export const consolePart: LabPart = {
  name: 'console',
  order: 110,
}

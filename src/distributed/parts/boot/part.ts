/** Machines that boot from the network. */
import type { LabPart } from '../../../lab/part.ts'

export const bootPart: LabPart = {
  name: 'boot',
  order: 120,
}

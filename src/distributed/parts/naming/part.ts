/** Services by name, and the DNS server. */
import type { LabPart } from '../../../lab/part.ts'

export const namingPart: LabPart = {
  name: 'naming',
  order: 70,
}

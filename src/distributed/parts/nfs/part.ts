/** The file server. */
import type { LabPart } from '../../../lab/part.ts'

export const nfsPart: LabPart = {
  name: 'nfs',
  order: 60,
}

/** The store, its witness and its etcd port. */
import type { LabPart } from '../../../lab/part.ts'

export const storePart: LabPart = {
  name: 'store',
  order: 40,
}

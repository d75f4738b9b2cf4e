/** Members of a cluster, and the work that they share. */
import type { LabPart } from '../../../lab/part.ts'

export const clusterPart: LabPart = {
  name: 'cluster',
  order: 80,
}

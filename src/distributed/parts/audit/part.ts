/** The audit log. */
import type { LabPart } from '../../../lab/part.ts'

export const auditPart: LabPart = {
  name: 'audit',
  order: 20,
}

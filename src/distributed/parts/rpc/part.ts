/** Remote procedure calls and rpcbind. */
import type { LabPart } from '../../../lab/part.ts'

export const rpcPart: LabPart = {
  name: 'rpc',
  order: 30,
}

/** Remote procedure calls and rpcbind. */
import type { LabPart } from '../../../lab/part.ts'
import { rpcbind } from '../../service/rpcbind/declaration.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    rpcbind: typeof rpcbind
  }
}

export const rpcPart: LabPart = {
  name: 'rpc',
  order: 30,
  services: { rpcbind },
}

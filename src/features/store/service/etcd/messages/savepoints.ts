/** A method of Putnext beside those of etcd, for backups. Its messages carry the XDR of `STORE_SAVEPOINTS`. */
import { bytes, messageType } from '../../../../../distributed/protobuf/fields.ts'
import { type Method, method } from './method.ts'

type Encoded = { readonly xdr: Uint8Array }

export const savepointsMethod: Method<Encoded, Encoded> = method('putnext.Store')(
  'Savepoints',
  messageType('putnext.SavepointsRequest', { xdr: bytes(1) }),
  messageType('putnext.SavepointsResponse', { xdr: bytes(1) }),
)

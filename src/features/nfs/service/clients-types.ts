// Made from clients.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdr } from '../../../distributed/rpc/xdr/index.ts'

export const CLIENTS = 1024

/** Address and port, as in 10.77.1.1:842. */
export type Client = string
export const clientXdr: XdrCodec<Client> = xdr.string(64)

/** - 1: who called last comes last */
export type StoredClients = { readonly format: 1; readonly clients: readonly Client[] }
export const storedClientsXdr: XdrCodec<StoredClients> = xdr.union('format', xdr.uint, () => ({
  1: { clients: xdr.array(clientXdr, 1024) },
}))

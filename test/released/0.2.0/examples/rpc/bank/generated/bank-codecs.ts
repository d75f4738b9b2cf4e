// Made from bank.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdrOpaque } from 'putnext/xdr'
import type { Account } from './bank-types.ts'

export const accountXdr: XdrCodec<Account> = xdrOpaque(128)

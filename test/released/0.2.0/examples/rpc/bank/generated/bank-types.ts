// Made from bank.x by putnext rpcgen. Edits are lost when it runs again.
/** To an object that has the interface ACCOUNT. */
export type Account = Uint8Array

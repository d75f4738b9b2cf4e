// Made from every-type.x by putnext rpcgen. Edits are lost when it runs again.
export { EveryTypeV1Client, EveryTypeV3Client } from './every-type-types.ts'

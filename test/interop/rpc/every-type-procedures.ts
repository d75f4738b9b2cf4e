// Made from every-type.x by putnext rpcgen. Edits are lost when it runs again.
export {
  EVERY_TYPE,
  EVERY_TYPE_V1,
  EVERY_TYPE_V3,
  everyTypeV1Procedures,
  everyTypeV3Procedures,
} from './every-type-types.ts'

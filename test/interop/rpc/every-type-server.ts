// Made from every-type.x by putnext rpcgen. Edits are lost when it runs again.
export {
  type EveryTypeV1Service,
  type EveryTypeV3Service,
  everyTypeV1Service,
  everyTypeV3Service,
} from './every-type-types.ts'

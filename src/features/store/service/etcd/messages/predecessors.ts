/** A method of Putnext beside those of etcd: it lists the stores that a restored store succeeds. */
import { int64, messageType, repeated } from '../../../../../distributed/protobuf/fields.ts'
import { type Method, method } from './method.ts'

export const predecessorsMethod: Method<object, { readonly ids: readonly bigint[] }> = method(
  'putnext.Store',
)(
  'Predecessors',
  messageType('putnext.PredecessorsRequest', {}),
  messageType('putnext.PredecessorsResponse', { ids: repeated(int64(1)) }),
)

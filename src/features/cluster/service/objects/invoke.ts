/**
 * Wraps a procedure as a call on an object. The object's key and the procedure are encoded first, then the arguments.
 * `XdrOpaque` arguments are not copied.
 */
import { type RpcHandler, type RpcProcedure, rpcHandler } from '../../../../distributed/rpc/stub-types.ts'
import type { XdrCodec } from '../../../../distributed/rpc/xdr/index.ts'
import { type Key, keyXdr, OBJECTS, OBJECTS_V1 } from './objects-types.ts'

const INVOKE = 3
/** Procedure number for idempotent procedures: their calls are not remembered. */
const INVOKE_IDEMPOTENT = 4

/** Builds the RPC procedure that calls one procedure of one object. */
export function invocationOf<A, R>(key: Key, procedure: RpcProcedure<A, R>): RpcProcedure<A, R> {
  const { program, version, procedure: number, isIdempotent, argument } = procedure
  return {
    ...procedure,
    program: OBJECTS,
    version: OBJECTS_V1,
    procedure: isIdempotent ? INVOKE_IDEMPOTENT : INVOKE,
    argument: {
      encode(xdr, value) {
        keyXdr.encode(xdr, key)
        xdr.putUint('program', program)
        xdr.putUint('version', version)
        xdr.putUint('procedure', number)
        argument.encode(xdr, value)
      },
      // Unused: servers decode these calls through `invocations`.
      decode: argument.decode,
    },
  }
}

interface ObjectCall {
  readonly handler: RpcHandler
  /** The argument, then the result. */
  value: unknown
}

/**
 * Returns the two server procedures that handle all calls on objects.
 * @param find - throws the error for the caller if the object or procedure does not exist
 */
export function invocations(
  find: (key: Key, program: number, version: number, procedure: number) => RpcHandler,
): RpcHandler[] {
  const argument: XdrCodec<ObjectCall> = {
    encode() {},
    decode(xdr) {
      const key = keyXdr.decode(xdr)
      const handler = find(key, xdr.uint('program'), xdr.uint('version'), xdr.uint('procedure'))
      return { handler, value: handler.procedure.argument.decode(xdr) }
    },
  }
  const result: XdrCodec<ObjectCall> = {
    encode: (xdr, { handler, value }) => handler.procedure.result.encode(xdr, value),
    decode: xdr => argument.decode(xdr),
  }
  return [INVOKE, INVOKE_IDEMPOTENT].map(procedure => {
    const isIdempotent = procedure === INVOKE_IDEMPOTENT
    const name = isIdempotent ? 'OBJECTS_INVOKE_AGAIN' : 'OBJECTS_INVOKE'
    return rpcHandler<ObjectCall, ObjectCall>(
      { name, program: OBJECTS, version: OBJECTS_V1, procedure, isIdempotent, argument, result },
      (invoked, context) => {
        const done = invoked.handler.handle(invoked.value, context)
        if (!(done instanceof Promise)) return withResult(invoked, done)
        return done.then(value => withResult(invoked, value))
      },
    )
  })
}

function withResult(invoked: ObjectCall, value: unknown): ObjectCall {
  invoked.value = value
  return invoked
}

/** Client and server stubs from the table of a program's procedures. Generated files import this as `putnext/rpc`. */
import type { RpcCaller, RpcCallOptions, RpcHandler, RpcProcedure, RpcService } from './stub-types.ts'
import { type XdrCodec, xdrVoid } from './xdr/codec.ts'

export * from './stub-types.ts'

/** One procedure in the table of its version. */
export type RpcProcedureRow<A = unknown, R = unknown> = readonly [
  procedure: number,
  name: string,
  argument: XdrCodec<A>,
  result: XdrCodec<R>,
  idempotent?: 'idempotent',
]

type AnyProcedure = RpcProcedure<unknown, unknown>
/** The procedures of one version, by the names of their methods. */
type Procedures = Readonly<Record<string, AnyProcedure>>
type Method = (...values: unknown[]) => unknown

/** Builds the procedures of one version of a program from a table with one row per method. */
export function rpcProcedures<Rows extends Readonly<Record<string, RpcProcedureRow>>>(
  program: number,
  version: number,
  rows: Rows,
): { [M in keyof Rows]: Rows[M] extends RpcProcedureRow<infer A, infer R> ? RpcProcedure<A, R> : never } {
  const procedures: Record<string, AnyProcedure> = {}
  for (const [method, [procedure, name, argument, result, idempotent]] of Object.entries(rows)) {
    const isIdempotent = idempotent !== undefined
    procedures[method] = { name, program, version, procedure, isIdempotent, argument, result }
  }
  return procedures as never
}

/** A class with a method for each procedure. A method takes the procedure's arguments, then the options of the call. */
export function rpcClientClass<Client>(
  name: string,
  procedures: Procedures,
): new (
  caller: RpcCaller,
) => Client {
  class Stub {
    readonly #caller: RpcCaller

    constructor(caller: RpcCaller) {
      this.#caller = caller
    }

    static {
      for (const [method, procedure] of Object.entries(procedures)) {
        const count = argumentCount(procedure)
        const value = function (this: Stub, ...values: unknown[]): Promise<unknown> {
          const argument = count === 0 ? undefined : count === 1 ? values[0] : values.slice(0, count)
          return this.#caller.call(procedure, argument, values[count] as RpcCallOptions | undefined)
        }
        Object.defineProperty(Stub.prototype, method, { value, writable: true, configurable: true })
      }
    }
  }
  return Object.defineProperty(Stub, 'name', { value: name }) as never
}

/** A dispatch table that calls the methods of `service` with the procedure's arguments, then the context. */
export function rpcService(
  name: string,
  program: number,
  version: number,
  procedures: Procedures,
  service: object,
): RpcService {
  const handlers = Object.entries(procedures).map(([method, procedure]) => ({
    procedure,
    handle: createHandler(procedure, service as Record<string, Method | undefined>, method),
  }))
  return { name, program, version, handlers }
}

function createHandler(
  procedure: AnyProcedure,
  service: Record<string, Method | undefined>,
  method: string,
): RpcHandler['handle'] {
  const count = argumentCount(procedure)
  // The null procedure needs no method.
  if (procedure.procedure === 0 && count === 0 && procedure.result === xdrVoid) return () => {}
  return (argument, context) => {
    // Looked up for each call: a program may replace a method while it serves.
    const run = service[method]
    if (typeof run !== 'function') throw new TypeError(`service.${method} is not a function`)
    if (count === 0) return run.call(service, context)
    if (count === 1) return run.call(service, argument, context)
    return run.call(service, ...(argument as unknown[]), context)
  }
}

/** Returns the number of arguments. Several arguments form a tuple, whose codec (`xdr.arguments`) has a `count`. */
function argumentCount({ argument }: AnyProcedure): number {
  if (argument === xdrVoid) return 0
  return 'count' in argument ? (argument.count as number) : 1
}

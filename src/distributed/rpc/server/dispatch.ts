/**
 * Finds the procedure for a call by program, version and procedure number, or the status that says which of these is
 * unavailable (RFC 5531 §9).
 */
import { StackError } from '../../../stack/base/errors.ts'
import type { ProcedureMetrics } from '../procedure-metrics.ts'
import { PROC_UNAVAIL, PROG_MISMATCH, PROG_UNAVAIL, SUCCESS } from '../status.ts'
import type { RpcHandler, RpcProcedure, RpcService } from '../stub-types.ts'
import { xdrVoid } from '../xdr/codec.ts'

/** One procedure of a server. */
export interface DispatchEntry<Q, Name extends string> {
  readonly procedure: RpcProcedure<unknown, unknown>
  /** Null for the NULL procedure of a service that does not define it. */
  readonly handler: RpcHandler | null
  /** Queue for this procedure's calls. */
  readonly queue: Q
  readonly metrics: ProcedureMetrics<Name>
  /** Whether running twice equals running once. If so, its calls are not cached. */
  readonly isIdempotent: boolean
}

interface Version<Q, Name extends string> {
  readonly program: number
  readonly version: number
  readonly service: RpcService
  readonly entries: Map<number, DispatchEntry<Q, Name>>
}

interface Program<Q, Name extends string> {
  readonly versions: Map<number, Version<Q, Name>>
  low: number
  high: number
}

/** A server's dispatch table. @typeParam Q - the queue type */
export class Dispatch<Q, Name extends string> {
  /** Lowest and highest supported version, set with status PROG_MISMATCH. */
  low = 0
  high = 0
  /** Why the last {@link find} found nothing. */
  status = SUCCESS
  private readonly programs = new Map<number, Program<Q, Name>>()
  private readonly makeMetrics: (procedure: RpcProcedure<unknown, unknown>) => ProcedureMetrics<Name>
  /** The last version found: the next call is usually for the same one. */
  private last: Version<Q, Name> | null = null

  constructor(makeMetrics: (procedure: RpcProcedure<unknown, unknown>) => ProcedureMetrics<Name>) {
    this.makeMetrics = makeMetrics
  }

  /**
   * @throws StackError `ERR_ALREADY` if this version of the program is registered; `ERR_BAD_ARGUMENT` if a procedure is
   * duplicated or belongs to another program
   */
  add(service: RpcService, queue: Q): void {
    if (!Array.isArray(service.handlers)) {
      throw new StackError('ERR_BAD_ARGUMENT', 'add() takes a service', {
        hint: 'pass your implementation to the ...Service() function of the generated file',
      })
    }
    const { program, version } = service
    const known = this.programs.get(program)
    if (known?.versions.has(version)) {
      throw new StackError('ERR_ALREADY', `program ${program} version ${version} is served already`)
    }
    const entries = this.buildEntries(service, queue)
    const owner = known ?? { versions: new Map(), low: version, high: version }
    owner.versions.set(version, { program, version, service, entries })
    owner.low = Math.min(owner.low, version)
    owner.high = Math.max(owner.high, version)
    this.programs.set(program, owner)
  }

  /** @returns null if there is no such procedure: {@link status} says why */
  find(program: number, version: number, procedure: number): DispatchEntry<Q, Name> | null {
    let at = this.last
    if (at === null || at.program !== program || at.version !== version) {
      at = this.findVersion(program, version)
      if (at === null) return null
      this.last = at
    }
    const entry = at.entries.get(procedure)
    if (entry !== undefined) return entry
    this.status = PROC_UNAVAIL
    return null
  }

  get services(): RpcService[] {
    return [...this.programs.values()].flatMap(({ versions }) =>
      [...versions.values()].map(({ service }) => service),
    )
  }

  private findVersion(program: number, version: number): Version<Q, Name> | null {
    const known = this.programs.get(program)
    if (known === undefined) {
      this.status = PROG_UNAVAIL
      return null
    }
    const found = known.versions.get(version)
    if (found !== undefined) return found
    this.status = PROG_MISMATCH
    this.low = known.low
    this.high = known.high
    return null
  }

  private buildEntries(service: RpcService, queue: Q): Map<number, DispatchEntry<Q, Name>> {
    const entries = new Map<number, DispatchEntry<Q, Name>>()
    const put = (procedure: RpcProcedure<unknown, unknown>, handler: RpcHandler | null): void => {
      const isIdempotent = procedure.isIdempotent || procedure.procedure === 0
      const metrics = this.makeMetrics(procedure)
      entries.set(procedure.procedure, { procedure, handler, queue, metrics, isIdempotent })
    }
    for (const handler of service.handlers) {
      const { procedure } = handler
      if (procedure.program !== service.program || procedure.version !== service.version) {
        throw new StackError('ERR_BAD_ARGUMENT', `${procedure.name} is not a procedure of ${service.name}`)
      }
      if (entries.has(procedure.procedure)) {
        throw new StackError('ERR_BAD_ARGUMENT', `${service.name} has two handlers of ${procedure.name}`)
      }
      put(procedure, handler)
    }
    if (!entries.has(0)) put(nullProcedureFor(service), null)
    return entries
  }
}

/** RFC 5531 §12.1: every program has a procedure 0 with no arguments, no result and no authentication. */
function nullProcedureFor({ name, program, version }: RpcService): RpcProcedure<unknown, unknown> {
  const codec = xdrVoid as never
  return {
    name: `${name}_NULL`,
    program,
    version,
    procedure: 0,
    isIdempotent: true,
    argument: codec,
    result: codec,
  }
}

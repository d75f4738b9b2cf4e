/** What the gates of a program's servers must know from its node: the list `from`, and who came through a published port. */
import { type CallEnds, type Callers, nodeCallers, relayedCallers } from '../socket/caller-gate.ts'
import type { Runtime } from '../streams/runtime.ts'

type Ends = Pick<CallEnds, 'local' | 'remote'>

/** Comes with the welcome, and with each connection. */
export interface CallerUpdate {
  /** The node's key `from`; absent if the program has it already. */
  readonly from?: Callers | undefined
  /** The address of an untrusted client at a published port. */
  readonly outside?: string | undefined
}

const NO_CALLERS: readonly string[] = []
/** Most hosts that fit into a frame. The hosts of a longer list are refused with the line to add. */
const FROM_MAX = 1_000

const truncateCallers = (from: Callers): Callers => (from === 'anyone' ? from : from.slice(0, FROM_MAX))

/** The node's side, for one program. */
export class CallerReporter {
  private readonly runtime: Runtime
  private reported: Callers = NO_CALLERS

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** @param ends - of a connection that the program gets */
  news(ends?: Ends): CallerUpdate {
    const from = nodeCallers.get(this.runtime)?.from() ?? NO_CALLERS
    const isNew = from !== this.reported
    this.reported = from
    const outside = ends && relayedCallers.get(this.runtime)?.({ protocol: 'tcp', ...ends })
    return { from: isNew ? truncateCallers(from) : undefined, outside: outside ?? undefined }
  }
}

const keyOf = ({ local, remote }: Ends): string => `${remote.address} ${remote.port} ${local.port}`

/** The program's side. */
export class ReceivedCallers {
  private from: Callers = NO_CALLERS
  /** An entry stays until the next connection with its ports, since a server may read calls after the close. */
  private readonly externalCallers = new Map<string, string>()

  constructor(runtime: Runtime) {
    nodeCallers.set(runtime, { from: () => this.from, addresses: () => NO_CALLERS })
    relayedCallers.set(
      runtime,
      ends => (ends.protocol === 'tcp' && this.externalCallers.get(keyOf(ends))) || null,
    )
  }

  apply({ from, outside }: CallerUpdate, ends?: Ends): void {
    this.from = from ?? this.from
    if (ends === undefined) return
    if (outside !== undefined) this.externalCallers.set(keyOf(ends), outside)
    else if (this.externalCallers.size > 0) this.externalCallers.delete(keyOf(ends))
  }
}

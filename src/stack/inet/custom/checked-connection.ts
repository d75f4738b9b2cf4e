/**
 * A connection as a user's transport gets it. It checks the arguments of each call, and hides the stack's own members.
 * The calls are bound, so they can be destructured.
 */

import { shown } from '../../base/user-code.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { INSPECT } from '../../streams/mblk/print.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { type CloseReason, closeError } from '../../transport/close-reason.ts'
import { formatSocketName, type SocketName } from '../../transport/names.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'
import type { StateName } from '../../transport/states.ts'
import { checkCallback, checkPayload, checkSize } from './checks.ts'
import type { ProtocolRunner } from './guards.ts'
import type { ProtocolTimer, TransportConnection } from './types.ts'

const NOT_HELD_TEXT =
  'the message is not from take or keep, or was freed. The stack frees the data of input itself'
const AFTER_END_TEXT = 'the data comes after deliverEnd, so it would be lost. Deliver all data before its end'

/** The unchecked calls, and the state that the checks need. */
interface ConnectionCore extends TransportConnection {
  readonly runner: ProtocolRunner
  readonly reason: CloseReason | null
  readonly peerEnded: boolean
  readonly stateName: StateName
  /** The largest payload that IP can carry in fragments. */
  readonly fragmentedMax: number
  /** @returns false if the protocol does not hold the message */
  free(held: BorrowedMblk): boolean
}

export class CheckedConnection implements TransportConnection {
  readonly #core: ConnectionCore

  constructor(core: ConnectionCore) {
    this.#core = core
  }

  get runtime(): Runtime {
    return this.#core.runtime
  }

  get local(): SocketName {
    return this.#core.local
  }

  get remote(): SocketName {
    return this.#core.remote
  }

  get settings(): ConnectionSettings {
    return this.#core.settings
  }

  get isClient(): boolean {
    return this.#core.isClient
  }

  get nowMs(): number {
    return this.#core.nowMs
  }

  get payloadMax(): number {
    return this.#core.payloadMax
  }

  get header(): DataView {
    return this.#core.header
  }

  get writeEnded(): boolean {
    return this.#core.writeEnded
  }

  readonly send = (data: BorrowedMblk | null = null): boolean => {
    if (data !== null && !this.#accepts(this.send, data)) return false
    try {
      return this.#core.send(data)
    } catch (error) {
      this.#core.runner.refuse(error)
      return false
    }
  }

  readonly take = (maxBytes: number): BorrowedMblk | null => {
    if (typeof maxBytes === 'number' && !Number.isNaN(maxBytes)) return this.#core.take(maxBytes)
    this.#refuse(this.take, `maxBytes must be a number, such as c.payloadMax, not ${shown(maxBytes)}`)
    return null
  }

  readonly keep = (data: BorrowedMblk): BorrowedMblk | null =>
    this.#accepts(this.keep, data) ? this.#core.keep(data) : null

  readonly free = (held: BorrowedMblk | null): void => {
    if (held !== null && !this.#core.free(held)) this.#refuse(this.free, NOT_HELD_TEXT)
  }

  readonly deliver = (data: BorrowedMblk): boolean =>
    this.#accepts(this.deliver, data) && this.#core.deliver(data)

  readonly deliverEnd = (...data: unknown[]): void => {
    if (typeof data[0] !== 'object' || data[0] === null) this.#core.deliverEnd()
    else this.#refuse(this.deliverEnd, 'it takes no data; call deliver(data) first')
  }

  readonly established = (): void => this.#core.established()

  readonly end = (reason: CloseReason): void => {
    const core = this.#core
    if (core.reason !== null) return
    if (closeError(reason, 0) === undefined)
      this.#refuse(
        this.end,
        `${shown(reason)} is not a reason; pass 'done', 'refused', 'reset' or 'timed-out'`,
      )
    else if (reason === 'done' && !core.writeEnded)
      this.#refuse(this.end, '"done" before writeEnded would lose data')
    else core.end(reason)
  }

  readonly timer = (callback: () => void, ...more: unknown[]): ProtocolTimer => {
    checkCallback(this.timer, callback, more)
    return this.#core.timer(callback)
  };

  [INSPECT](): string {
    const { local, remote, stateName } = this.#core
    return `TransportConnection { ${formatSocketName(local)} to ${formatSocketName(remote)}, ${stateName} }`
  }

  /** @returns false if the call must do nothing */
  #accepts(call: Call, data: BorrowedMblk): boolean {
    const core = this.#core
    // The end of a connection has freed its payloads.
    if (core.reason !== null) return false
    try {
      const size = checkPayload(call, data)
      if (call === this.send) checkSize(call, size, core.fragmentedMax)
      else if (call === this.deliver && size > 0 && core.peerEnded) throw misuse(call, null, AFTER_END_TEXT)
      return true
    } catch (error) {
      core.runner.refuse(error)
      return false
    }
  }

  #refuse(call: Call, text: string): void {
    this.#core.runner.refuse(misuse(call, null, text))
  }
}

/** A listener whose program is in another process. It accepts connections ahead of the program, up to a limit. */

import { errorSummary } from '../../base/serialized-error.ts'
import type { TcpConnection } from '../../socket/tcp/connection.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'
import { ABORT, ACCEPT_AHEAD, ACCEPTED, CLOSE, INCOMING, SET, STREAM_CLOSED, takeText } from '../protocol.ts'
import { IpcConnection } from './connection.ts'
import { isNodeRefusal } from './refused-settings.ts'
import type { ListenerMember, SharedListener } from './shared-listener.ts'
import type { IpcStream, StreamAgent } from './stream.ts'

export class IpcListener implements IpcStream, ListenerMember {
  private readonly agent: StreamAgent
  private readonly id: number
  private readonly shared: SharedListener
  private readonly accepts: boolean
  /** Number of connections that may still be sent to the program before it must accept one. */
  private acceptCredit = ACCEPT_AHEAD

  /** @param accepts - false to keep the listener open without receiving connections */
  constructor(agent: StreamAgent, id: number, shared: SharedListener, accepts: boolean) {
    this.agent = agent
    this.id = id
    this.shared = shared
    this.accepts = accepts
    shared.join(this)
  }

  get hasRoom(): boolean {
    return this.accepts && this.acceptCredit > 0 && this.agent.hasRoom
  }

  pump(): void {
    this.shared.distribute()
  }

  take(connection: TcpConnection): void {
    const { agent } = this
    this.acceptCredit--
    const id = agent.number()
    const { local, remote, settings } = connection
    // Announce the connection before any of its data.
    agent.sendText(this.id, INCOMING, id, {
      local,
      remote,
      settings,
      ...agent.callers.news({ local, remote }),
    })
    agent.add(id, new IpcConnection(agent, id, connection))
  }

  down(error: Error): void {
    this.agent.sendText(this.id, STREAM_CLOSED, 0, { reason: 'aborted', error: errorSummary(error) })
    this.end()
  }

  frame(kind: number, detail: number, mp: Mblk | null): boolean {
    const text = takeText(mp)
    switch (kind) {
      case SET:
        try {
          this.shared.listener.set(text as Partial<ConnectionSettings>)
        } catch (error) {
          // Our client validates the settings, so invalid ones mean a protocol violation.
          if (!isNodeRefusal(error, text)) return false
          this.down(error as Error)
        }
        return true
      case ACCEPTED:
        if (detail <= 0 || this.acceptCredit + detail > ACCEPT_AHEAD) return false
        this.acceptCredit += detail
        this.pump()
        return true
      case CLOSE:
      case ABORT:
        this.end()
        return true
      default:
        return false
    }
  }

  drained(): void {}

  abandon(): void {
    this.end()
  }

  private end(): void {
    this.agent.forget(this.id, this)
    this.shared.leave(this)
  }
}

/** A port that a program keeps for others, without a listener. */
export class IpcHold implements IpcStream {
  private readonly agent: StreamAgent
  private readonly id: number
  private readonly release: () => void

  constructor(agent: StreamAgent, id: number, release: () => void) {
    this.agent = agent
    this.id = id
    this.release = release
  }

  frame(kind: number, _detail: number, mp: Mblk | null): boolean {
    takeText(mp)
    if (kind !== CLOSE && kind !== ABORT) return kind === SET
    this.abandon()
    return true
  }

  drained(): void {}

  abandon(): void {
    this.agent.forget(this.id, this)
    this.release()
  }
}

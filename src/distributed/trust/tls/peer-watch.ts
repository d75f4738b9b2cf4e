/** Ends each TLS connection, made or accepted, whose peer is no longer trusted. */
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'

/** Interval of the checks, in ms. */
const CHECK_MS = 1_000

interface WatchedConnection {
  /** Ends the connection if the peer is refused now. */
  checkPeer(peer: PeerIdentity): void
}

export class PeerWatch {
  private readonly runtime: Runtime
  private readonly open = new Map<WatchedConnection, PeerIdentity>()
  private readonly timer = new Timer(() => this.check())

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  add(connection: WatchedConnection, peer: PeerIdentity): void {
    // A byte stream has no calls between which a node could reconnect, so it outlives the certificate with which it
    // began. People and hosts are revoked only by serial number, and an expired one is on no list.
    const isNode = (peer.node ?? peer).kind === 'node'
    this.open.set(connection, isNode ? { ...peer, untilMs: Number.POSITIVE_INFINITY } : peer)
    if (!this.timer.armed) this.checkLater()
  }

  delete(connection: WatchedConnection): void {
    if (this.open.delete(connection) && this.open.size === 0) this.runtime.timers.cancel(this.timer)
  }

  private checkLater(): void {
    const { clock, timers } = this.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(CHECK_MS)))
  }

  private check(): void {
    this.checkLater()
    for (const [connection, peer] of this.open) connection.checkPeer(peer)
  }
}

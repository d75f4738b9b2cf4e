/** Follows the entries of a node in another process, through all its incarnations. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient, RemoteWatch } from '../../node/control/client.ts'
import type { EntrySink } from '../../node/watch/entries.ts'
import { requestWatch, takeWatchRequests } from '../../node/watch/watch-request.ts'

const RETRY_MS = 50
/** Shortest time between two requests for the plumbing, in ms. Each takes time from the node's packets. */
const POLL_PAUSE_MS = 500
/** The same for a busy node. It is then asked once a second, whether a page shows its plumbing or not. */
const BUSY_POLL_PAUSE_MS = 900
/** Failed attempts in a row after which a node that should run is reported. */
const FAILURES_REPORTED = 200

export interface FollowerEvents {
  readonly take: EntrySink
  readonly hasPackets?: boolean | undefined
  /** False while the node is known to be dead. */
  shouldRun(): boolean
  onConnected?(): void
  /** @param isOrderly - false if the connection broke */
  onLost(isOrderly: boolean): void
  onUnreachable(error: Error): void
}

export class WatchFollower {
  /** True from the first entry of an incarnation of the node until its end. */
  hasReported = false
  private readonly client: ControlClient
  private readonly events: FollowerEvents
  private watch: RemoteWatch | null = null
  private isPolling = false
  private isBusy = false
  private hasRequested = false

  constructor(client: ControlClient, events: FollowerEvents) {
    this.client = client
    this.events = events
  }

  /** A paused node answers when it continues; there is no time limit. */
  async run(signal: AbortSignal): Promise<void> {
    const { events } = this
    for (let failures = 0; !signal.aborted; await delay(RETRY_MS, null, { signal }).catch(() => {})) {
      const error = events.shouldRun() ? await this.follow(signal).catch((error: Error) => error) : undefined
      if (signal.aborted) break
      this.request(true)
      if (this.watch !== null) {
        this.watch = null
        this.hasReported = false
        failures = 0
        events.onLost(error === undefined)
      } else if (error !== undefined && ++failures === FAILURES_REPORTED) events.onUnreachable(error)
    }
    this.request(false)
  }

  private async follow(signal: AbortSignal): Promise<undefined> {
    this.watch = await this.client.watch(signal, this.events.hasPackets)
    this.request(false)
    this.events.onConnected?.()
    for await (const entry of this.watch.entries) {
      this.hasReported = true
      if (entry.type === 'plumbing') this.isBusy = entry.isEstimate === true
      this.events.take([entry])
    }
  }

  /** Asks that the node's next incarnation be watched from its start, or cancels that request. */
  private request(isWanted: boolean): void {
    if (isWanted === this.hasRequested) return
    this.hasRequested = isWanted
    if (isWanted) requestWatch(this.client.path)
    else takeWatchRequests(this.client.path)
  }

  /** Asks the node to add its plumbing to its entries. */
  pollPlumbing(): void {
    if (this.watch === null || this.isPolling || this.events.hasPackets === false) return
    this.isPolling = true
    const done = (): void => {
      this.isPolling = false
    }
    const pause = (): void => void setTimeout(done, this.isBusy ? BUSY_POLL_PAUSE_MS : POLL_PAUSE_MS).unref()
    this.watch.askPlumbing().then(pause, pause)
  }
}

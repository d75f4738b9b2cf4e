/** Follows the entries of a node in another process, through all its lives. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient, RemoteWatch } from '../node/control-client.ts'
import type { EntrySink } from '../timeline/entries.ts'

const RETRY_MS = 50
/** Shortest time between two requests for the plumbing, in ms. Each takes time from the node's packets. */
const LOOK_PAUSE_MS = 500
/** Failed attempts in a row after which a node that should run is reported. */
const FAILURES_REPORTED = 200

export interface FollowerEvents {
  readonly take: EntrySink
  /** False while the node is known to be dead. */
  shouldRun(): boolean
  onConnected?(): void
  onLost(): void
  onUnreachable(error: Error): void
}

export class WatchFollower {
  private readonly client: ControlClient
  private readonly events: FollowerEvents
  private watch: RemoteWatch | null = null
  private isLooking = false

  constructor(client: ControlClient, events: FollowerEvents) {
    this.client = client
    this.events = events
  }

  /** A paused node answers when it continues; there is no time limit. */
  async run(signal: AbortSignal): Promise<void> {
    const { events } = this
    for (let failures = 0; !signal.aborted; await delay(RETRY_MS, null, { signal }).catch(() => {})) {
      if (!events.shouldRun()) continue
      const error = await this.follow(signal).catch((error: Error) => error)
      if (signal.aborted) return
      if (this.watch !== null) {
        this.watch = null
        failures = 0
        events.onLost()
      } else if (error !== undefined && ++failures === FAILURES_REPORTED) events.onUnreachable(error)
    }
  }

  private async follow(signal: AbortSignal): Promise<undefined> {
    this.watch = await this.client.watch(signal)
    this.events.onConnected?.()
    for await (const entry of this.watch.entries) this.events.take([entry])
  }

  /** Asks the node to add its plumbing to its entries. */
  lookAtPlumbing(isGlance = false): void {
    if (this.watch === null || this.isLooking) return
    this.isLooking = true
    const done = (): void => {
      this.isLooking = false
    }
    const pause = (): void => void setTimeout(done, LOOK_PAUSE_MS).unref()
    this.watch.askPlumbing(isGlance).then(pause, pause)
  }
}

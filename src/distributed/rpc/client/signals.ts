/** Tracks the abort signals of a client's calls, with one listener per signal however many calls share it. */
import type { ClientCall } from './call.ts'

/** The calls of one signal. */
class SignalWatch {
  readonly calls = new Set<ClientCall>()
  private readonly onCancel: (call: ClientCall) => void

  constructor(cancelled: (call: ClientCall) => void) {
    this.onCancel = cancelled
  }

  /** The abort listener. A call removes itself from the set when it ends. */
  handleEvent(): void {
    for (const call of this.calls) this.onCancel(call)
  }
}

export class ClientSignals {
  private readonly watches = new Map<AbortSignal, SignalWatch>()
  private readonly onCancel: (call: ClientCall) => void

  /** @param cancelled - called for each call of a signal that aborts */
  constructor(cancelled: (call: ClientCall) => void) {
    this.onCancel = cancelled
  }

  /** Number of signals with a listener. */
  get size(): number {
    return this.watches.size
  }

  add(call: ClientCall, signal: AbortSignal): void {
    let watch = this.watches.get(signal)
    if (watch === undefined) {
      watch = new SignalWatch(this.onCancel)
      // Node warns above ten listeners per signal, and the many calls of one request share a signal.
      signal.addEventListener('abort', watch)
      this.watches.set(signal, watch)
    }
    watch.calls.add(call)
    call.signal = signal
  }

  /** Stops watching a call that has ended. */
  delete(call: ClientCall): void {
    const { signal } = call
    if (signal === null) return
    call.signal = null
    const watch = this.watches.get(signal)!
    watch.calls.delete(call)
    if (watch.calls.size > 0) return
    this.watches.delete(signal)
    signal.removeEventListener('abort', watch)
  }
}

/**
 * Ends the sources and sinks of a kernel host together with that host. Their process is outside its namespace, so the
 * signals of a fault do not reach it.
 */

import type { OpenSink, OpenSource } from '../../../node/flows/orders.ts'
import type { RunningLab } from '../running-lab.ts'

/** Interval between checks for hosts that another command has stopped, in ms. */
const CHECK_MS = 250

export class HostEnds {
  private readonly running: RunningLab
  /** For each open end, a function that aborts it, and the name of its host. */
  private readonly aborts = new Map<() => Promise<void>, string>()
  private timer: NodeJS.Timeout | undefined

  constructor(running: RunningLab) {
    this.running = running
  }

  /** @throws Error if the host is stopped */
  async open(host: string, open: () => Promise<OpenSink & OpenSource>): Promise<OpenSink & OpenSource> {
    if (this.running.summary().stopped.has(host)) throw new Error(`${host} does not run`)
    this.timer ??= setInterval(() => void this.endStopped(), CHECK_MS).unref()
    const end = await open()
    const done = new Promise<void>((resolve, reject) => {
      const abort = async (): Promise<void> => {
        reject(new Error(`${host} has gone: it was stopped`))
        await end.close().catch(() => {})
      }
      this.aborts.set(abort, host)
      void end.done.then(resolve, reject).then(() => this.aborts.delete(abort))
    })
    done.catch(() => {})
    return { ...end, done, drain: expected => Promise.race([done, end.drain(expected)]) }
  }

  /** Resets the connections of a host, as the kernel does for a program that is killed. */
  async end(host: string): Promise<void> {
    await Promise.all([...this.aborts].map(([abort, name]) => name === host && abort()))
  }

  async endStopped(): Promise<void> {
    if (this.aborts.size > 0)
      await Promise.all([...this.running.summary().stopped.keys()].map(host => this.end(host)))
  }

  close(): void {
    clearInterval(this.timer)
  }
}

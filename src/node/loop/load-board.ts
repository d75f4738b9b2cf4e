/**
 * Lets the processes of a lab tell each other of their load. A link often runs in another process than the stack that
 * cannot fill it. Each notice is a file in the lab's directory, which a process rewrites while the notice holds.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs'

/** Time for which a notice holds, in ms. */
const FRESH_MS = 600

/** `saturated`: a process has no CPU time left. `full`: a link runs at its rate. */
export type LoadNotice = 'saturated' | 'full'

export class LoadBoard {
  private readonly path: string
  private readonly name: string

  /** @param name - this process, as a message calls it */
  constructor(path: string, name: string) {
    this.path = path
    this.name = name
  }

  post(notice: LoadNotice): void {
    try {
      writeFileSync(`${this.path}.${notice}`, this.name, { mode: 0o600 })
    } catch {
      // The lab is going down.
    }
  }

  /** @returns the process that has just posted the notice; null if none has */
  read(notice: LoadNotice, nowMs: number): string | null {
    const file = `${this.path}.${notice}`
    try {
      const stats = statSync(file, { throwIfNoEntry: false })
      if (stats === undefined || nowMs - stats.mtimeMs > FRESH_MS) return null
      return readFileSync(file, 'utf8') || 'a node'
    } catch {
      return null
    }
  }
}

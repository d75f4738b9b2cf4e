/**
 * Lets the processes of a lab report their load to each other. A link often runs in another process than the stack that
 * cannot fill it. Each notice is a file in the lab's directory, which a process rewrites while the notice holds.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs'

/** Time for which a notice holds, in ms. */
const FRESH_MS = 600

/** `saturated`: a process has no CPU time left. `full`: links run at their rates, with the sum of those. */
export type LoadNotice = 'saturated' | 'full'

export class LoadBoard {
  private readonly path: string
  private readonly name: string

  /** @param name - this process, as a message calls it */
  constructor(path: string, name: string) {
    this.path = path
    this.name = name
  }

  /** @param value - by default the name of this process */
  post(notice: LoadNotice, value: string | number = this.name): void {
    try {
      writeFileSync(`${this.path}.${notice}`, String(value), { mode: 0o600 })
    } catch {
      // The lab is going down.
    }
  }

  /** @returns the value of a notice that was just posted; null if there is none */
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

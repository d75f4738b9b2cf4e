/** The text that a server hands to a client with `--get-server-output`. */
import type { EndLine, IperfLine } from './lines.ts'
import { formatEnd, formatInterval, formatStart } from './text.ts'

/** Intervals are left out beyond this size, so that the text fits the document of the results. */
const CHARACTERS_MAX = 512 * 1024

export class ServerOutput {
  private text = ''
  private isFull = false

  add(line: IperfLine): void {
    if (line.kind === 'start') this.text += `${formatStart(line)}\n`
    if (line.kind !== 'interval' || this.isFull) return
    this.isFull = this.text.length > CHARACTERS_MAX
    this.text += `${this.isFull ? '(the later intervals are left out)' : formatInterval(line)}\n`
  }

  finish(end: EndLine): string {
    return `${this.text}${formatEnd(end)}\n`
  }
}

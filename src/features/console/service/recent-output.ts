/** The last output of a session, for clients that join or have fallen behind. */

const RECENT_BYTES = 64 * 1024
/** Longest start of a replay that is dropped to reach the beginning of a line. */
const LINE_BYTES = 1_024

/**
 * Sequences that make a terminal answer, and so type into the session: reports of the cursor, of attributes, modes,
 * colours and the window.
 */
const QUERIES =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences begin with one
  /\x1b\[(?:[?>=]?[\d;]*(?:[cn]|\$p)|>0?q|\?u|1[489]t)|\x1b\][\d;]*\?(?:\x07|\x1b\\)|\x1bP[+$]q[^\x1b]*\x1b\\/g

export class RecentOutput {
  /** One character for each byte. */
  private text = ''

  add(bytes: Buffer): void {
    this.text += bytes.toString('latin1')
    if (this.text.length > 2 * RECENT_BYTES) this.text = this.text.slice(-RECENT_BYTES - 1)
  }

  /** @param wanted - most bytes; if older output is left out, the result begins at a line */
  last(wanted = Number.POSITIVE_INFINITY): Buffer {
    const text = this.text.slice(-Math.min(wanted, RECENT_BYTES))
    const isCut = Math.min(wanted, this.text.length) > RECENT_BYTES
    return Buffer.from(
      text.slice(isCut ? text.slice(0, LINE_BYTES).indexOf('\n') + 1 : 0).replace(QUERIES, ''),
      'latin1',
    )
  }
}

/** The window against replayed messages: a ring of bits, after RFC 6479. */
const WORDS = 256
/** How far a counter may lie behind the greatest one. One word of the ring is only partly in use. */
export const WINDOW_MESSAGES = (WORDS - 1) * 32

export class ReplayWindow {
  private readonly bits = new Int32Array(WORDS)
  private greatest = 0

  /**
   * Records the counter of an authentic message.
   * @param counter - a safe integer
   * @returns false if it was seen before, or is too old to know
   */
  admit(counter: number): boolean {
    const word = Math.floor(counter / 32)
    if (counter > this.greatest) {
      const last = Math.floor(this.greatest / 32)
      for (let i = Math.min(word - last, WORDS); i > 0; i--) this.bits[(last + i) & (WORDS - 1)] = 0
      this.greatest = counter
    } else if (this.greatest - counter > WINDOW_MESSAGES) return false
    const at = word & (WORDS - 1)
    const bit = 1 << (counter & 31)
    if ((this.bits[at]! & bit) !== 0) return false
    this.bits[at]! |= bit
    return true
  }
}

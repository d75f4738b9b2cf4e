/** A series of readings of bounded length, for a span whose length is not known. Pure. */

export class ThinnedSeries<Reading extends { readonly us: number }> {
  readings: Reading[] = []
  /** The time from one reading to the next. It doubles each time the series is full. */
  gapUs: number
  private readonly maxLength: number

  constructor(gapUs: number, most: number) {
    this.gapUs = gapUs
    this.maxLength = most
  }

  add(reading: Reading): void {
    if (this.readings.push(reading) <= this.maxLength) return
    this.readings = this.readings.filter((_, at) => at % 2 === 0)
    this.gapUs *= 2
  }
}

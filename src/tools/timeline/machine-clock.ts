/**
 * Converts the times of another machine, whose monotonic clock has another origin and runs slightly faster or slower.
 * The offset is measured ten times a second. A fault of a link has the time of the machine with the link's first end,
 * and a partition that of the first machine.
 */

/** Assumed difference between the rates of two clocks. An old measurement loses its worth at this rate. */
const DRIFT = 0.0005
/** Fastest gradual change of the offset, as a share of the time that passes. It bounds the error of a measured rate. */
const SLEW = 0.005

export class MachineClock {
  /** Local time minus the machine's time, in µs. */
  private offsetUs = 0
  /** The measurement with the smallest possible error. */
  private best = { offsetUs: 0, errorUs: Number.POSITIVE_INFINITY }
  private measuredUs = 0
  private isInUse = false

  /** Notes a round trip: the machine read `machineUs` from its clock between the two local times. */
  measure(sentUs: number, machineUs: number, receivedUs: number): void {
    const passedUs = receivedUs - this.measuredUs
    this.measuredUs = receivedUs
    const [least, most] = [sentUs - machineUs, receivedUs - machineUs]
    const errorUs = (most - least) / 2
    const { best } = this
    best.errorUs += DRIFT * passedUs
    if (errorUs <= best.errorUs || best.offsetUs < least || best.offsetUs > most)
      this.best = { offsetUs: least + errorUs, errorUs }
    const stepUs = this.isInUse ? SLEW * passedUs : Number.POSITIVE_INFINITY
    const slewedUs = clamp(this.best.offsetUs, this.offsetUs - stepUs, this.offsetUs + stepUs)
    // An offset outside these bounds is certainly wrong, as after a virtual machine was suspended.
    this.offsetUs = clamp(slewedUs, least, most)
  }

  toLocal(machineUs: number): number {
    this.isInUse = true
    return machineUs + Math.round(this.offsetUs)
  }
}

const clamp = (value: number, least: number, most: number): number => Math.min(Math.max(value, least), most)

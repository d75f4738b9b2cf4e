/** A kernel host's sink takes the time of an arrival when it reads the socket, so a stall of its process adds to the delay. */

import type { NoteDeviation } from '../../../node/flows/channel-client.ts'
import type { OpenSink } from '../../../node/flows/orders.ts'

/** Interval between checks, and the shortest stall that is reported, in ms. */
const [CHECK_MS, STALL_MS] = [25, 100]

export class SinkStalls {
  private readonly note: NoteDeviation
  private openSinks = 0
  private checkedAt = 0
  private timer: NodeJS.Timeout | undefined

  constructor(note: NoteDeviation) {
    this.note = note
  }

  /** Reports the stalls of this process until the sink has ended. */
  watch(sink: OpenSink): OpenSink {
    if (this.openSinks++ === 0) {
      this.checkedAt = performance.now()
      this.timer = setInterval(() => this.check(), CHECK_MS)
    }
    const end = (): void => {
      this.check()
      if (--this.openSinks === 0) clearInterval(this.timer)
    }
    sink.done.then(end, end)
    return sink
  }

  private check(): void {
    const now = performance.now()
    const stalledMs = now - this.checkedAt - CHECK_MS
    this.checkedAt = now
    if (stalledMs < STALL_MS) return
    this.note({
      kind: 'late',
      place: 'the sinks of kernel hosts',
      count: 1,
      unit: 'stall',
      text: `of more than ${STALL_MS} ms, which the delays and completion times include`,
      remedy: 'stop other work on the machine, or simulate the lab in virtual time',
    })
  }
}

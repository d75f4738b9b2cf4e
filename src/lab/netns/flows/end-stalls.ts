/** Reports the stalls of the process of kernel hosts' sources or sinks. They delay sending, or the times of arrival. */

import type { ChannelLine } from '../../../node/flows/channel.ts'
import { StallWatch } from '../../../node/loop/stall-watch.ts'
import { Deviations } from '../../../stack/streams/health/deviations.ts'

export class EndStalls {
  private readonly send: (line: ChannelLine) => void
  private openEnds = 0
  private current: { readonly watch: StallWatch; readonly deviations: Deviations } | null = null

  constructor(send: (line: ChannelLine) => void) {
    this.send = send
  }

  /** Watches until the last end is done. */
  watch<End extends { readonly done: Promise<void> }>(role: 'source' | 'sink', end: End): End {
    if (this.openEnds++ === 0) {
      const deviations = new Deviations(Date.now)
      const location = `the ${role}s of kernel hosts`
      this.current = { watch: new StallWatch({ location, deviations }, Date.now()), deviations }
    }
    const release = (): void => {
      if (--this.openEnds > 0) return
      this.current!.watch.stop()
      const { deviations, stalls = [] } = this.current!.deviations.read()
      for (const deviation of deviations) this.send({ deviation })
      for (const stall of stalls) this.send({ stall })
    }
    end.done.then(release, release)
    return end
  }
}

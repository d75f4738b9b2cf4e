/** A lab in this process, as a play uses it. */

import type { InprocLab } from '../inproc/inproc-lab.ts'
import type { PlayedLab } from './play.ts'

export const playedInProcess = (lab: InprocLab): PlayedLab => ({
  running: null,
  apply: event => lab.perform(event),
  otherFaults: () => lab.happened,
})

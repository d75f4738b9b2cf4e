/** Runs a lab in this process, in real time. Other commands reach it. */
import { runInForeground } from '../lab/inproc-foreground.ts'
import { REPORT_MS } from '../lab/lab-port.ts'
import { LabWatch } from '../lab/lab-watch.ts'
import type { Topology } from '../lab/topology.ts'
import type { Feed } from './feed.ts'
import { outlineOf } from './outline.ts'
import { OwnControls } from './own-controls.ts'

/** @param state - the state directory @param say - called with each line of progress */
export function inprocFeed(topology: Topology, state: string, say: (text: string) => void): Feed {
  const controls = new OwnControls('inproc', null)
  return {
    outline: outlineOf(topology),
    origin: 'one process',
    controls,
    async run(sink, signal) {
      const watch = new LabWatch(topology)
      watch.follow(sink)
      const reports = setInterval(() => watch.report(), REPORT_MS)
      try {
        await runInForeground(topology, { say, signal, state, watch, onUp: lab => controls.attach(lab, lab) })
      } finally {
        clearInterval(reports)
      }
    },
  }
}

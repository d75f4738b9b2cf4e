/** Runs a lab in this process, in real time. */

import { runInForeground } from '../../lab/inproc/inproc-foreground.ts'
import { InprocLab } from '../../lab/inproc/inproc-lab.ts'
import { REPORT_MS } from '../../lab/inproc/lab-port.ts'
import { LabWatch } from '../../lab/inproc/lab-watch.ts'
import { outlineOf } from '../../lab/inspect/outline.ts'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import { CLEAN_VERDICT } from '../../stack/base/verdict-sum.ts'
import { type Feed, originInOneProcess } from './feed.ts'
import { LocalControls } from './local-controls.ts'
import { followVerdict } from './verdict-follower.ts'

/**
 * @param state - the state directory in which other commands find the lab. With null, they do not
 * @param print - called with each line of progress
 */
export function inprocFeed(
  features: Features,
  topology: Topology,
  state: string | null,
  print: (text: string) => void,
): Feed {
  const controls = new LocalControls(features, capabilitiesOf({ mode: 'inproc' }), null)
  let lastRead = CLEAN_VERDICT
  return {
    outline: outlineOf(topology),
    expect: topology.expect,
    verdict: async () => lastRead,
    origin: originInOneProcess(topology),
    controls,
    started: controls.attached,
    async run(sink, signal) {
      const watch = new LabWatch(topology)
      watch.follow(sink, this.hasPackets)
      const reports = setInterval(() => watch.report(), REPORT_MS)
      try {
        const onUp = (lab: InprocLab): Promise<void> => {
          controls.attach(lab, lab)
          const source = { expect: topology.expect, verdict: async () => (lastRead = lab.verdict()) }
          return followVerdict(source, sink, signal, CLEAN_VERDICT)
        }
        if (state !== null)
          await runInForeground(features, topology, { say: print, signal, state, watch, onUp })
        else {
          const lab = await InprocLab.open(features, topology, { say: print, watch })
          await onUp(lab)
          await lab.close()
        }
      } finally {
        clearInterval(reports)
      }
    },
  }
}

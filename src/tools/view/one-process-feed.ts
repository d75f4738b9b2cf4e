/** Follows a lab that runs in one other process, in real time or as a paced simulation. */

import { faultWarnings } from '../../lab/file/events/fault-warnings.ts'
import { labClient, queryInprocVerdict, queryLab } from '../../lab/inproc/lab-client.ts'
import type { LabNotice } from '../../lab/inproc/lab-port.ts'
import { outlineOf } from '../../lab/inspect/outline.ts'
import { readFault } from '../../lab/kinds/read-fault.ts'
import type { LabDirectory } from '../../lab/state/lab-directory.ts'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { actionsOf, checkLabEvent, refusePace } from './abilities.ts'
import { type Feed, originInOneProcess } from './feed.ts'
import { healthOf } from './health-follower.ts'
import { labNodeClient } from './lab-clients.ts'
import { portControls } from './port-controls.ts'
import { followVerdict } from './verdict-follower.ts'

/** Longest wait for the lab's verdict, in ms. */
const VERDICT_MS = 10_000

export function oneProcessFeed(features: Features, directory: LabDirectory, topology: Topology): Feed {
  const capabilities = capabilitiesOf(topology)
  const client = labClient(directory)
  // A lab that does not answer has ended, and `run` reports that.
  const send = (path: string, value: unknown): void => void client.json('POST', path, value).catch(() => {})
  let pace: number | null = null
  const source = { expect: topology.expect, verdict: () => queryInprocVerdict(directory, VERDICT_MS) }
  return {
    ...source,
    outline: outlineOf(topology),
    origin: originInOneProcess(topology),
    controls: {
      ...portControls(
        node => labNodeClient(directory, topology, node),
        node => send('/look', node),
      ),
      abilities: () => ({ actions: actionsOf(features, capabilities), canPlumb: true, pace }),
      async happen(what) {
        checkLabEvent(features, capabilities, what)
        const { event, text } = readFault(features, what, topology)
        return faultWarnings(topology, event, (await queryLab(directory, text)).state)
      },
      setPace: given => (capabilities.hasVirtualTime ? send('/pace', given) : refusePace()),
    },
    async run(sink, signal) {
      const method = this.hasPackets === false ? 'POST' : 'GET'
      const ended = new AbortController()
      const health = healthOf(directory, topology.nodes)
      // A simulation reports its deviations by itself, in virtual time, and has no programs.
      const followed = capabilities.hasVirtualTime
        ? []
        : [followVerdict(source, sink, ended.signal), health.run(sink, ended.signal)]
      try {
        signal.throwIfAborted()
        const watcher = labClient(directory).interruptedBy(signal)
        for await (const update of watcher.follow<LabNotice>(method, '/watch', undefined, signal)) {
          pace = update.pace
          sink(health.observe(update.entries))
        }
      } catch (error) {
        const hasEnded = error instanceof StackError && error.code === 'ERR_HANGUP'
        if (!signal.aborted && !hasEnded) throw error
      } finally {
        ended.abort()
        await Promise.all(followed)
      }
    },
  }
}

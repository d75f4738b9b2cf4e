/** The runs of a sweep in real time: each brings the lab up, plays its events, and removes it. */
import { createHash } from 'node:crypto'
import { realpathSync } from 'node:fs'
import { isWorkload } from '../../../lab/file/events/workload-plan.ts'
import { runInForeground } from '../../../lab/inproc/inproc-foreground.ts'
import { isInside } from '../../../lab/netns/privileges.ts'
import { removeLab } from '../../../lab/netns/remove.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { bringUp } from '../../../lab/netns/up.ts'
import { playableEvents, playEvents } from '../../../lab/play/play.ts'
import { playedInProcess } from '../../../lab/play/played-in-process.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { loadShim, tryShim } from '../../../stack/host/shim.ts'
import type { FlowReports } from '../../sweep/rows.ts'
import type { LabRunner } from '../../sweep/sim-runner.ts'
import type { Output } from '../output.ts'

type Print = (text: string) => void

/** @throws StackError if the lab measures nothing, or as {@link playableEvents} */
export function checkPlayable(features: Features, topology: Topology): void {
  if (!playableEvents(features, topology).some(event => isWorkload(event) || event.action === 'ping'))
    throw new StackError('ERR_BAD_CONFIG', 'the lab measures nothing: it has no event flows, iperf or ping', {
      hint: 'change the events, or use --mode sim',
    })
}

export async function inNamespaces(
  features: Features,
  topology: Topology,
  print: Print,
  signal: AbortSignal,
  warn: Print,
): Promise<FlowReports> {
  const shim = loadShim()
  await bringUp(features, topology, { shim, inUserNamespace: isInside(), say: print, warn, signal })
  const running = new RunningLab(features, topology.name, shim)
  const reports = await playEvents(features, topology, { running }, print, signal)
  if (!running.directory.exists) throw new Error('another command has removed the lab')
  return reports
}

export async function inThisProcess(
  features: Features,
  topology: Topology,
  print: Print,
  signal: AbortSignal,
): Promise<FlowReports> {
  let reports: FlowReports | undefined
  await runInForeground(features, topology, {
    say: print,
    // The lab is to stay only until `onUp` has ended.
    signal: AbortSignal.abort(),
    onUp: async lab => {
      reports = await playEvents(features, topology, playedInProcess(lab), print, signal)
    },
  })
  return reports!
}

/** @param folder - of the sweep. The lab is named after it, so that a lab of the user's is never touched. */
export function realTimeRunner(
  features: Features,
  run: typeof inNamespaces,
  folder: string,
  out: Output,
): LabRunner {
  const name = `sweep-${createHash('sha256').update(realpathSync(folder)).digest('hex').slice(0, 8)}`
  const print: Print = text => out.detail(text)
  // Every run would repeat the same warnings.
  const warned = new Set<string>()
  const warn: Print = text => {
    if (!warned.has(text)) out.warn(text)
    warned.add(text)
  }
  const remove = async (): Promise<void> => {
    const directory = new LabDirectory(name)
    if (directory.exists) await removeLab(features, directory, tryShim(), print)
  }
  return {
    async run(topology, signal) {
      // A sweep that was killed has left its lab.
      await remove()
      return await run(features, { ...topology, name }, print, signal, warn).finally(remove)
    },
  }
}

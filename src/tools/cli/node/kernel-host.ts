/** `ping` and `capture` on a kernel host of a lab, which has no control port. */
import type { Writable } from 'node:stream'
import type { HostCaptureOptions } from '../../../lab/inspect/machine-request.ts'
import { hostEcho } from '../../../lab/netns/exec.ts'
import { hostFrames } from '../../../lab/netns/hosts/frames.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { cidrAddress } from '../../../lab/topology/cidr-address.ts'
import { isSpread, machineOf } from '../../../lab/topology/placement.ts'
import { linksOf } from '../../../lab/topology/topology.ts'
import type { KernelHostName } from '../../../node/base/state-dir.ts'
import { checkPing, pingSeries } from '../../../node/control/ping-statistics.ts'
import type { EchoResult } from '../../../node/network/network.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { KernelCaptureOptions } from '../../../stack/driver/index.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { CaptureTotals } from '../../../stack/module/capture/capture-recording.ts'
import type { Invocation } from '../command.ts'
import { runAtNode } from '../lab/on-machine.ts'

/** Writes a capture to `sink` until it ends or `signal` is aborted. Calls `onStart` once packets are recorded. */
export type KernelRecorder = (
  sink: Writable,
  signal: AbortSignal,
  onStart: () => void,
) => Promise<CaptureTotals>

export class KernelHostTarget {
  private readonly lab: RunningLab
  private readonly name: string

  constructor(lab: RunningLab, name: string) {
    this.lab = lab
    this.name = name
  }

  /** @returns an exit code if the command had to run again, on the host's machine or in the lab's user namespace */
  static async open(host: KernelHostName, invocation: Invocation): Promise<KernelHostTarget | number> {
    const exitCode = await runAtNode(host, invocation)
    return exitCode ?? new KernelHostTarget(new RunningLab(host.lab, loadShim(), host.state), host.name)
  }

  /** @returns the first address of the node that `word` names, or else `word` */
  addressOf(word: string): string {
    const { name: lab, nodes } = this.lab.topology
    const address = nodes.find(({ name }) => word === name || word === `${name}.${lab}`)?.addresses[0]
    return address === undefined ? word : cidrAddress(address)
  }

  async ping(asked: object, signal: AbortSignal, report: (result: EchoResult) => void): Promise<void> {
    const { lab, name } = this
    const { stopped, paused } = lab.summary()
    if (stopped.has(name) || paused.has(name))
      throw new StackError('ERR_NOT_FOUND', `the node ${name} of ${lab.name} does not run`, {
        hint: `use: putnext lab fault ${stopped.has(name) ? 'start' : 'continue'} ${lab.name}/${name}`,
      })
    await pingSeries({ ping: hostEcho(lab, name) }, await checkPing(asked), signal, line => {
      if (line.kind !== 'summary') report(line)
    })
  }

  /** @param device - by default all of the host's interfaces on the lab's links */
  frames(device: string | undefined): Pick<KernelCaptureOptions, 'interface' | 'socket'> {
    const { lab, name } = this
    const ends = linksOf(lab.topology, name).flatMap(link => link.ends.filter(end => end.node === name))
    return {
      interface: device || ends.map(end => end.interface).join() || 'lo',
      socket: hostFrames(lab, name),
    }
  }
}

/** @returns a function that captures on a kernel host of another machine, or null if the host is on this machine */
export function farRecorder(
  { lab, name, state }: KernelHostName,
  options: HostCaptureOptions,
): KernelRecorder | null {
  const directory = new LabDirectory(lab, state)
  const topology = directory.readTopology()
  if (topology === null || !isSpread(topology)) return null
  return async (sink, signal, onStart) => {
    const { askMachine } = await import('../../../lab/inspect/machine-request.ts')
    let hasStarted = false
    const write = (bytes: Buffer, done: (error?: Error | null) => void): void => {
      // The file's header comes as soon as the capture runs.
      if (!hasStarted) onStart()
      hasStarted = true
      sink.write(bytes, done)
    }
    const request = { kind: 'capture', node: name, options } as const
    return await askMachine(directory, machineOf(topology, name), request, signal, { write })
  }
}

/**
 * The nodes of a lab in real time, as ends of workloads. A stack has a channel on its control port. All kernel hosts
 * share two processes, one for sources and one for sinks, so that a burst of starts delays no time of arrival.
 */

import { spawn } from 'node:child_process'
import { setMaxListeners } from 'node:events'
import type { Duplex } from 'node:stream'
import { ControlClient } from '../../../node/control/client.ts'
import { FLOWS_PROTOCOL, formatFlowError, type OpenCommand } from '../../../node/flows/channel.ts'
import {
  CHANNEL_TIMEOUT_MS,
  ChannelClient,
  type NoteDeviation,
  type NoteStall,
  timeoutMessage,
} from '../../../node/flows/channel-client.ts'
import type { FlowNode, OpenSink, OpenSource, ReceivedFlow, SentFlow } from '../../../node/flows/orders.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import { LabDirectory } from '../../state/lab-directory.ts'
import { MARK_VARIABLE } from '../../state/marks.ts'
import { isKernelHost } from '../../topology/is-kernel-host.ts'
import type { Topology } from '../../topology/topology.ts'
import type { RunningLab } from '../running-lab.ts'
import { HostEnds } from './host-ends.ts'

type EndRole = 'source' | 'sink'

export class RealTimeNodes {
  /** Null for a lab in this process, which has no kernel hosts. */
  readonly hostEnds: HostEnds | null
  private readonly topology: Topology
  private readonly running: RunningLab | null
  private readonly note: NoteDeviation
  private readonly noteStall: NoteStall | undefined
  /** By the name of a stack, or by the title of a process for kernel hosts. */
  private readonly channels = new Map<string, Promise<ChannelClient>>()
  private readonly closing = new AbortController()

  /** @param running - null for a lab in this process */
  constructor(topology: Topology, running: RunningLab | null, note: NoteDeviation, noteStall?: NoteStall) {
    this.topology = topology
    this.running = running
    this.note = note
    this.noteStall = noteStall
    this.hostEnds = running && new HostEnds(running)
    setMaxListeners(0, this.closing.signal)
  }

  /** @param zeroUs - the lab's 0 s on the clock of `sharedNowUs` */
  node(name: string, zeroUs: number): FlowNode {
    return {
      openSink: (order, onFlow) => this.open(name, { op: 'sink', zeroUs, order }, onFlow),
      openSource: async (order, onFlow) => {
        const { done, close, gate } = await this.open(name, { op: 'source', zeroUs, order }, onFlow)
        return { done, close, gate }
      },
    }
  }

  private async open<Flow extends SentFlow | ReceivedFlow>(
    name: string,
    command: OpenCommand,
    onFlow: (flow: Flow) => void,
  ): Promise<OpenSink & OpenSource> {
    const channel = await this.channel(name, command.op)
    if (!isKernelHost(this.topology, name)) return await channel.open(command, onFlow)
    const namespace = this.running!.namespacePath(name)
    return await this.hostEnds!.open(name, () => channel.open({ ...command, namespace, host: name }, onFlow))
  }

  /** Opens a node's channel unless it is open. A node that has restarted gets a new one. */
  async channel(name: string, role: EndRole): Promise<ChannelClient> {
    const isKernel = isKernelHost(this.topology, name)
    const owner = isKernel ? `the process for the ${role}s of kernel hosts` : name
    const known = this.channels.get(owner)
    const open = await known?.catch(() => null)
    if (open?.endReason === null) return open
    // Another caller may have begun to connect meanwhile.
    if (this.channels.get(owner) === known) this.channels.set(owner, this.connect(owner, isKernel))
    return await this.channels.get(owner)!
  }

  /** Closes all sources and sinks, and fails the workloads that still run. */
  close(reason: string): void {
    this.hostEnds?.close()
    this.closing.abort(new Error(reason))
    const end = (channel: ChannelClient): void => channel.end(reason)
    for (const channel of this.channels.values()) channel.then(end, () => {})
  }

  private async connect(owner: string, isKernel: boolean): Promise<ChannelClient> {
    this.closing.signal.throwIfAborted()
    if (!isKernel) return new ChannelClient(await this.upgrade(owner), owner, this.note)
    const channel = new ChannelClient(this.startProcess(), owner, this.note, this.noteStall)
    await channel.ready()
    return channel
  }

  private async upgrade(name: string): Promise<Duplex> {
    const control = new ControlClient(new LabDirectory(this.topology.name).socket(name))
    const finished = new AbortController()
    const giveUp = (): void => finished.abort()
    const timer = setTimeout(giveUp, CHANNEL_TIMEOUT_MS)
    this.closing.signal.addEventListener('abort', giveUp)
    try {
      return (await control.upgrade('/flows', {}, FLOWS_PROTOCOL, finished.signal)).socket
    } catch (error) {
      this.closing.signal.throwIfAborted()
      if (finished.signal.aborted) throw new Error(timeoutMessage(name))
      const { code, cause } = error as { code?: string; cause?: unknown }
      // The socket's error is the cause if nothing answered. An answer of the node has none.
      const isDown = code === 'ERR_NOT_FOUND' && cause !== undefined
      throw new Error(isDown ? `${name} does not run` : `${name}: ${formatFlowError(error)}`)
    } finally {
      clearTimeout(timer)
      this.closing.signal.removeEventListener('abort', giveUp)
    }
  }

  /** The process ends with its channel. With the lab's mark, it also ends with the lab. */
  private startProcess(): Duplex {
    const child = spawn(process.execPath, [compiledFile('lab/kernel-flows.js'), this.topology.name], {
      stdio: ['ignore', 'ignore', 'inherit', 'pipe'],
      env: { ...process.env, [MARK_VARIABLE]: this.running!.site.mark },
      // Ctrl-C is for the command, which then reports an interruption and no crash.
      detached: true,
    })
    const carrier = child.stdio[3] as Duplex
    child.on('error', () => carrier.destroy())
    return carrier
  }
}

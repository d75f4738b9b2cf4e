/** The event `iperf` with a kernel host at an end. That host runs iperf3, and a stack speaks its protocol. */

import { execFile, spawn } from 'node:child_process'
import { promisify } from 'node:util'
import { ControlClient } from '../../node/control/client.ts'
import type { BufferMax } from '../../node/services/iperf/bulk.ts'
import type { TestParameters } from '../../node/services/iperf/parameters.ts'
import { parseBytes } from '../../stack/base/text/quantities.ts'
import { insideNamespace } from '../../stack/host/namespace.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import { kernelName } from '../../stack/transport/congestion/controls.ts'
import { TCP_SETTINGS } from '../../stack/transport/settings.ts'
import {
  datagramFigures,
  IPERF_STEP_MS,
  type IperfFigures,
  iperfFigures,
  iperfParameters,
  OVERTIME_MS,
} from '../flows/iperf-plan.ts'
import { declaredPort } from '../flows/sink-ports.ts'
import { kernelBufferMax } from '../netns/flows/kernel-buffers.ts'
import { withoutPacingOfBbr } from '../netns/host-congestion.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { flowNameWriter } from '../state/flow-name-file.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { isKernelHost } from '../topology/is-kernel-host.ts'
import { type LabEvent, nodeOf, type Topology } from '../topology/topology.ts'

const NO_RESULT = 'it ended without a result'

export const usesIperf3 = ({ action, targets }: LabEvent, topology: Topology): boolean =>
  action === 'iperf' && targets.some(node => isKernelHost(topology, node))

/** @returns the remedy if iperf3 cannot run this test; null if it can */
export function iperf3Obstacle(event: LabEvent, topology: Topology): string | null {
  const { targets, forMs = 1_000 } = event
  if (forMs % 1_000 !== 0)
    return 'with a kernel host, iperf counts in whole seconds: change "for=", or use the event flows'
  const started = declaredPort(event, topology) === null ? targets : targets.slice(0, 1)
  const needsProgram = started.some(node => isKernelHost(topology, node))
  return needsProgram && findProgram(['iperf3']) === null ? 'install iperf3 for kernel hosts' : null
}

export class PlayedIperf {
  private readonly topology: Topology
  private readonly running: RunningLab | null
  private readonly signal: AbortSignal

  constructor(topology: Topology, running: RunningLab | null, signal: AbortSignal) {
    this.topology = topology
    this.running = running
    this.signal = signal
  }

  /** @param isOwn - true if it has to start a server on the port */
  async measure(event: LabEvent, port: number, isOwn: boolean, name: string): Promise<IperfFigures> {
    this.nameConnections(event, port, name)
    const finished = new AbortController()
    const late = AbortSignal.timeout(iperfParameters(event).seconds * 1_000 + OVERTIME_MS)
    const signal = AbortSignal.any([this.signal, finished.signal, late])
    try {
      if (isOwn) await this.serve(event, port, signal)
      return await this.send(event, port, signal)
    } catch (error) {
      this.signal.throwIfAborted()
      if (late.aborted)
        throw new Error(`it had no result ${OVERTIME_MS / 1_000} s after its time: check the path`)
      throw error
    } finally {
      finished.abort()
      this.nameConnections(event, port, '')
    }
  }

  /** The size up to which a node lets a buffer of TCP grow. */
  bufferMax(node: string, side: 'send' | 'receive'): BufferMax | null {
    if (isKernelHost(this.topology, node))
      return kernelBufferMax(this.running!.site.shim, this.running!.namespacePath(node), side)
    const key = `${side}BytesMax` as const
    const own = nodeOf(this.topology, node).tcp?.[key]
    return {
      bytes: own === undefined ? TCP_SETTINGS[key] : parseBytes(String(own)),
      isDefault: own === undefined,
    }
  }

  /** iperf3 chooses its own ports, so all connections to the server get the name. */
  private nameConnections({ targets: [from = '', to = ''] }: LabEvent, port: number, name: string): void {
    const write = flowNameWriter(new LabDirectory(this.topology.name))
    write(from, [0, cidrAddress(nodeOf(this.topology, to).addresses[0]!), port], name, false)
    write(to, [port, '', 0], name, false)
  }

  private controlOf(node: string): ControlClient {
    return new ControlClient(new LabDirectory(this.topology.name).socket(node))
  }

  private inside<T>(host: string, start: () => T): T {
    return insideNamespace(this.running!.site.shim, this.running!.namespacePath(host), start)
  }

  /** Resolves when the server listens. It ends after one test, or with the signal. */
  private async serve({ targets }: LabEvent, port: number, signal: AbortSignal): Promise<void> {
    const node = targets[1]!
    if (isKernelHost(this.topology, node)) return this.inside(node, () => iperf3Server(port, signal))
    const request = { role: 'server', port, once: true } as const
    const lines = this.controlOf(node).iperf(request, signal)
    await lines.next()
    const drain = async (): Promise<void> => {
      for await (const _ of lines);
    }
    // The client reports the failures of its test.
    drain().catch(() => {})
  }

  private async send(event: LabEvent, port: number, signal: AbortSignal): Promise<IperfFigures> {
    const [from = '', to = ''] = event.targets
    const address = cidrAddress(nodeOf(this.topology, to).addresses[0]!)
    const parameters = iperfParameters(event)
    const { protocol, seconds, bitsPerSecond, blockBytes, congestion, windowBytes } = parameters
    if (isKernelHost(this.topology, from)) {
      const start = () => this.inside(from, () => iperf3Client(address, port, parameters, signal))
      const output = await withoutPacingOfBbr(this.running!, { host: from, address, port, congestion }, start)
      return iperf3Figures(output, protocol === 'udp')
    }
    const request = {
      ...({ role: 'client', address, port, timeoutMs: IPERF_STEP_MS } as const),
      ...{ protocol, seconds, bitsPerSecond, congestion, windowBytes },
      blockBytes: blockBytes || undefined,
    }
    for await (const line of this.controlOf(from).iperf(request, signal))
      if (line.kind === 'end') return iperfFigures(line, parameters)
    throw new Error(NO_RESULT)
  }
}

function iperf3Server(port: number, signal: AbortSignal): Promise<void> {
  const child = spawn('iperf3', `-s -1 -i 0 --forceflush -p ${port}`.split(' '), {
    signal,
    killSignal: 'SIGKILL',
  })
  let stderr = ''
  child.stderr.setEncoding('utf8').on('data', chunk => (stderr += chunk))
  return new Promise((resolve, reject) => {
    // Its first output says that it listens.
    child.stdout.on('data', () => resolve())
    child.on('error', reject)
    child.on('close', () => reject(new Error(`its server did not start: ${stderr.trim()}`)))
  })
}

/** Starts iperf3. Its result is its output, also after a failure. */
function iperf3Client(
  address: string,
  port: number,
  { protocol, seconds, bitsPerSecond, blockBytes, congestion, windowBytes }: TestParameters,
  signal: AbortSignal,
): { readonly pid: number | undefined; readonly result: Promise<string> } {
  const words = `-J -i 0 -c ${address} -p ${port} -t ${seconds} -b ${bitsPerSecond}`.split(' ')
  words.push(...(protocol === 'udp' ? ['-u'] : ['-l', `${blockBytes}`]))
  if (congestion !== undefined) words.push('-C', kernelName(congestion))
  if (windowBytes > 0) words.push('-w', `${windowBytes}`)
  const run = promisify(execFile)('iperf3', words, { signal })
  return { pid: run.child.pid, result: run.catch(error => error).then(({ stdout }) => stdout) }
}

function iperf3Figures(output: string, isUdp: boolean): IperfFigures {
  const { error, end } = JSON.parse(output || '{}')
  if (error !== undefined || end === undefined) throw new Error(error ?? NO_RESULT)
  if (end.sum_received === undefined)
    throw new Error('this iperf3 is too old to report what arrived: update it')
  const { bytes: sent, packets, retransmits = null } = end.sum_sent
  const { seconds, bytes: received, lost_packets: lost, jitter_ms: jitterMs } = end.sum_received
  return {
    seconds,
    sent,
    received,
    bitsPerSecond: end.sum_received.bits_per_second,
    retransmits,
    ...datagramFigures(isUdp ? { packets, lost, jitterMs } : null, { seconds, sent, received }),
    isCapped: false,
    startMs: null,
    firstDataMs: null,
    limit: null,
  }
}

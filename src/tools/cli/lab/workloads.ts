/** The events `ping` and `iperf` in real time. A stack runs them for its control port, a kernel host in its namespace. */

import { readTimeMs } from '../../../lab/file/events/events.ts'
import { type IperfReport, iperfReport } from '../../../lab/flows/iperf-plan.ts'
import { hostEcho } from '../../../lab/netns/exec.ts'
import type { RunningLab } from '../../../lab/netns/running-lab.ts'
import { FlowNames } from '../../../lab/player/flow-names.ts'
import type { PlayerReports } from '../../../lab/player/player.ts'
import { timeoutOf, trafficReport } from '../../../lab/player/requests.ts'
import { AnswerTimes } from '../../../lab/player/round-trips.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { cidrAddress } from '../../../lab/topology/cidr-address.ts'
import { type LabEvent, nodeOf, type Topology } from '../../../lab/topology/topology.ts'
import { ControlClient } from '../../../node/control/client.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { TIMER_MS_MAX } from '../command.ts'
import { PlayedIperf } from './played-iperf.ts'

/** As `setInterval`, also for periods that one of Node's timers cannot hold. */
export function repeat(act: () => unknown, everyMs: number): NodeJS.Timeout {
  const steps = Math.ceil(everyMs / TIMER_MS_MAX)
  let step = 0
  return setInterval(() => ++step % steps === 0 && act(), everyMs / steps)
}

export type WorkloadReports = Pick<PlayerReports, 'traffic' | 'iperf'> &
  Partial<Pick<PlayerReports, 'flows' | 'total' | 'links'>>

/** Most pings that wait for an answer. No further one is sent meanwhile. */
const PENDING_MAX = 256

export class Workloads {
  private readonly topology: Topology
  private readonly running: RunningLab | null
  private readonly iperf: PlayedIperf
  private readonly names = new FlowNames()
  /** For each ping event, a function that makes its report. */
  private readonly traffic: (() => WorkloadReports['traffic'][number])[] = []
  private readonly tests: Promise<IperfReport>[] = []
  /** The timers of the events that ping now. */
  private readonly pings = new Map<LabEvent, NodeJS.Timeout>()
  private readonly pending = new Set<Promise<unknown>>()

  constructor(topology: Topology, running: RunningLab | null, signal: AbortSignal) {
    this.topology = topology
    this.running = running
    this.iperf = new PlayedIperf(topology, running, signal)
  }

  get isPinging(): boolean {
    return this.pings.size > 0
  }

  /** @returns false if the event is no workload */
  play(event: LabEvent): boolean {
    const [from = '', to = ''] = event.targets
    if (event.action === 'ping') this.ping(from, to, event)
    else if (event.action === 'stop-ping') this.stopPings(event)
    else if (event.action === 'iperf')
      this.tests.push(
        iperfReport(this.names.take(from, to, event.options['name']), this.iperf.measure(event)),
      )
    else return false
    return true
  }

  async end(): Promise<WorkloadReports> {
    const iperf = await Promise.all(this.tests)
    for (const timer of this.pings.values()) clearInterval(timer)
    await Promise.all(this.pending)
    return { traffic: this.traffic.map(report => report()), iperf }
  }

  private endsOf(from: string, to: string): { client: ControlClient | null; address: string } {
    const isKernel = this.running?.node(from).kind === 'linux'
    const client = isKernel ? null : new ControlClient(new LabDirectory(this.topology.name).socket(from))
    return { client, address: cidrAddress(nodeOf(this.topology, to).addresses[0]!) }
  }

  private ping(from: string, to: string, event: LabEvent): void {
    const { client, address } = this.endsOf(from, to)
    const ofHost = client === null ? hostEcho(this.running!, from) : null
    const flow = this.names.take(from, to, event.options['name'])
    const timeoutMs = timeoutOf(event.options)
    const times = new AnswerTimes()
    let [tried, sent] = [0, 0]
    const echo = async (sequence: number): Promise<number | null> => {
      if (client !== null) return (await client.reach([address], timeoutMs))[0] ?? null
      const result = await ofHost!({ address, sequence, bytes: 56, timeoutMs })
      return result.kind === 'reply' ? result.milliseconds : null
    }
    const send = async (): Promise<void> => {
      if (this.pending.size >= PENDING_MAX) return
      sent++
      const answer = echo(++tried & 0xffff).catch((error: StackError) => {
        // A stack that does not run sends nothing, as in a simulation.
        if (client !== null && error.code === 'ERR_NOT_FOUND') sent--
        return null
      })
      this.pending.add(answer)
      const ms = await answer
      this.pending.delete(answer)
      if (ms !== null) times.add(ms)
    }
    this.traffic.push(() => trafficReport('ping', flow, sent, times))
    this.pings.set(event, repeat(send, readTimeMs(event.options['every'] ?? '1s')!).unref())
    void send()
  }

  /** The end of a `for=` ends only the pings of its own event. */
  private stopPings({ targets, atMs }: LabEvent): void {
    const all = [...this.pings.keys()].filter(ping => ping.targets.join() === targets.join())
    const due = all.find(ping => ping.forMs !== undefined && ping.atMs + ping.forMs === atMs)
    for (const ping of due === undefined ? all : [due]) {
      clearInterval(this.pings.get(ping))
      this.pings.delete(ping)
    }
  }
}

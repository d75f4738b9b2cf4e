/** Throughput tests between nodes of a simulated lab, against their iperf servers. */

import type { Node } from '../../node/node.ts'
import {
  type EndLine,
  iperfPort,
  runClient,
  TCP_BLOCK_BYTES,
  TcpNetwork,
  type TestParameters,
} from '../../node/services/iperf/index.ts'
import { endSum } from '../../node/services/iperf/report.ts'
import { parseRate } from '../../stack/base/units.ts'
import { rulesOf } from '../file/actions.ts'
import type { LabEvent } from '../file/topology.ts'
import { runtimeEnd } from './lab-programs.ts'
import { Player, type PlayerReports, type Plays, type ResultLine } from './player.ts'

export interface IperfReport {
  readonly from: string
  readonly to: string
  /** Virtual time in which the receiver got `received` bytes. */
  readonly seconds: number
  readonly sent: number
  readonly received: number
  readonly bitsPerSecond: number
  /** Segments that were sent again. */
  readonly retransmits: number
  /** Why the test failed; null if it succeeded. */
  readonly failed: string | null
}

/** Timeout for the server's reply in each step, in ms. */
const TIMEOUT_MS = 10_000
const INTERVAL_SECONDS = 1
/** Fewest writes of a sender with a rate. Whole blocks would leave in bursts. */
const WRITES_PER_SECOND = 50
export const NO_FIGURES = { seconds: 0, sent: 0, received: 0, bitsPerSecond: 0, retransmits: 0 }

declare module './player.ts' {
  interface PlayerReports {
    readonly iperf: readonly IperfReport[]
  }
}

export class LabIperf extends Player {
  override readonly order = 20
  override readonly endingTurn = 1
  readonly plays: Plays = {
    iperf: event => this.begin(event.targets[0]!, event.targets[1]!, iperfParameters(event)),
  }
  private readonly runs: Promise<IperfReport>[] = []
  /** Reports of the tests that have ended. */
  private readonly reported: IperfReport[] = []
  /** At the end: the reports of all tests, in start order. */
  private all: IperfReport[] = []
  private readonly over = new AbortController()

  /** @throws StackError `ERR_NOT_FOUND` if one of the nodes does not run */
  private begin(from: string, to: string, parameters: TestParameters): void {
    const node = this.lab.node(from)
    // The topology guarantees that the target node has the iperf service.
    const port = iperfPort(this.lab.node(to).config.services.iperf!)
    const address = this.addressOf(to)
    const run = this.measure(node, address, port, parameters).then(
      result => ({ from, to, ...result, failed: null }),
      (error: Error) => ({ from, to, ...NO_FIGURES, failed: error.message }),
    )
    this.runs.push(run)
    void run.then(report => {
      this.reported.push(report)
      if (report.failed !== null) this.say(`iperf ${from} ${to}: ${report.failed}`)
    })
  }

  private async measure(
    node: Node,
    address: string,
    port: number,
    parameters: TestParameters,
  ): Promise<typeof NO_FIGURES> {
    const network = new TcpNetwork(node.runtime)
    let end: EndLine | null = null
    const options = {
      network,
      address,
      port,
      parameters,
      intervalSeconds: INTERVAL_SECONDS,
      timeoutMs: TIMEOUT_MS,
      report: (line: { readonly kind: string }) => {
        if (line.kind === 'end') end = line as EndLine
      },
    }
    try {
      // A dead node never calls back, so also wait for the node's end.
      await Promise.race([runClient(options, this.over.signal), runtimeEnd(node)])
    } finally {
      network.close()
    }
    if (end === null)
      throw new Error(this.over.signal.aborted ? 'the lab ended before it' : `${node.name} has died`)
    return iperfFigures(end)
  }

  override findings(): (readonly [unknown, ResultLine])[] {
    return this.reported.map(report => [report, iperfLine(report)])
  }

  /** Aborts the tests that are still running. */
  override async end(): Promise<void> {
    this.over.abort()
    this.all = await Promise.all(this.runs)
  }

  override report(): Partial<PlayerReports> {
    return { iperf: this.all }
  }
}

export function iperfFigures(end: EndLine): typeof NO_FIGURES {
  const sent = endSum(end, true, 'sent')
  const { seconds, bytes: received, bitsPerSecond } = endSum(end, true, 'received')
  return { seconds, sent: sent.bytes, received, bitsPerSecond, retransmits: sent.retransmits ?? 0 }
}

export const iperfParameters = ({ options, forMs = rulesOf('iperf').lastsMs! }: LabEvent): TestParameters =>
  parametersOf(forMs / 1_000, Math.round(parseRate(options['rate'] ?? '0bit')))

function iperfLine({ from, to, bitsPerSecond, retransmits, failed }: IperfReport): ResultLine {
  const result = failed ?? `${(bitsPerSecond / 1e6).toFixed(1)} Mbit/s, ${retransmits} sent again`
  return { text: `iperf ${from} -> ${to}: ${result}`, isProblem: failed !== null }
}

/** @param bitsPerSecond - 0 for no limit */
const parametersOf = (seconds: number, bitsPerSecond: number): TestParameters => ({
  protocol: 'tcp',
  direction: 'forward',
  parallel: 1,
  seconds,
  bytes: 0,
  blocks: 0,
  omitSeconds: 0,
  blockBytes: Math.min(TCP_BLOCK_BYTES, Math.ceil(bitsPerSecond / 8 / WRITES_PER_SECOND) || TCP_BLOCK_BYTES),
  bitsPerSecond,
  noDelay: false,
  maxSegment: 0,
  windowBytes: 0,
  wideCounters: false,
})

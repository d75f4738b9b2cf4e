/** Throughput tests between nodes of a simulated lab, against their iperf servers. */

import type { Node } from '../../node/node.ts'
import { runClient } from '../../node/services/iperf/client.ts'
import { iperfPort } from '../../node/services/iperf/declaration.ts'
import type { EndLine } from '../../node/services/iperf/lines.ts'
import { TCP_BLOCK_BYTES, type TestParameters } from '../../node/services/iperf/parameters.ts'
import { endSum } from '../../node/services/iperf/report.ts'
import { TcpNetwork } from '../../node/services/iperf/tcp-network.ts'
import { cidrAddress } from '../file/addressing.ts'
import { nodeOf } from '../file/topology.ts'
import type { InprocLab } from '../inproc/inproc-lab.ts'
import { runtimeEnd } from './lab-programs.ts'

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

/** Test duration if the event has no `for`, in ms. */
export const IPERF_MS = 1_000
/** Timeout for the server's reply in each step, in ms. */
const TIMEOUT_MS = 10_000
const INTERVAL_SECONDS = 1
const NOTHING = { seconds: 0, sent: 0, received: 0, bitsPerSecond: 0, retransmits: 0 }

export class LabIperf {
  private readonly lab: InprocLab
  private readonly say: (text: string) => void
  private readonly runs: Promise<IperfReport>[] = []
  /** Reports of the tests that have ended. */
  readonly reported: IperfReport[] = []
  private readonly over = new AbortController()

  constructor(lab: InprocLab, say: (text: string) => void) {
    this.lab = lab
    this.say = say
  }

  /** @throws StackError `ERR_NOT_FOUND` if one of the nodes does not run */
  begin(from: string, to: string, forMs = IPERF_MS): void {
    const node = this.lab.node(from)
    // The topology guarantees that the target node has the iperf service.
    const port = iperfPort(this.lab.node(to).config.services.iperf!)
    const address = cidrAddress(nodeOf(this.lab.topology, to).addresses[0]!)
    const run = this.measure(node, address, port, forMs / 1_000).then(
      result => ({ from, to, ...result, failed: null }),
      (error: Error) => ({ from, to, ...NOTHING, failed: error.message }),
    )
    this.runs.push(run)
    void run.then(report => {
      this.reported.push(report)
      if (report.failed !== null) this.say(`iperf ${from} ${to}: ${report.failed}`)
    })
  }

  private async measure(node: Node, address: string, port: number, seconds: number): Promise<typeof NOTHING> {
    const network = new TcpNetwork(node.runtime)
    let end: EndLine | null = null
    const options = {
      network,
      address,
      port,
      parameters: parametersOf(seconds),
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
    const sent = endSum(end, true, 'sent')
    const received = endSum(end, true, 'received')
    return {
      seconds: received.seconds,
      sent: sent.bytes,
      received: received.bytes,
      bitsPerSecond: received.bitsPerSecond,
      retransmits: sent.retransmits ?? 0,
    }
  }

  /** Aborts the tests that are still running. @returns the reports of all tests, in start order */
  end(): Promise<IperfReport[]> {
    this.over.abort()
    return Promise.all(this.runs)
  }
}

const parametersOf = (seconds: number): TestParameters => ({
  protocol: 'tcp',
  direction: 'forward',
  parallel: 1,
  seconds,
  bytes: 0,
  blocks: 0,
  omitSeconds: 0,
  blockBytes: TCP_BLOCK_BYTES,
  bitsPerSecond: 0,
  noDelay: false,
  maxSegment: 0,
  windowBytes: 0,
  wideCounters: false,
})

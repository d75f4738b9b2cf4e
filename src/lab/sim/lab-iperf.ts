/** Throughput tests between nodes of a simulated lab. */

import type { Node } from '../../node/node.ts'
import { runClient } from '../../node/services/iperf/client.ts'
import type { EndLine } from '../../node/services/iperf/lines.ts'
import type { TestParameters } from '../../node/services/iperf/parameters.ts'
import { IperfServer } from '../../node/services/iperf/server.ts'
import { TcpNetwork } from '../../node/services/iperf/tcp-network.ts'
import { TIMELESS_BITS_PER_SECOND } from '../../node/services/iperf/traffic.ts'
import { StackError } from '../../stack/base/errors.ts'
import { unknownNames } from '../file/events/workload-names.ts'
import { flowTitle } from '../player/flow-names.ts'
import { Player, type PlayerReports, type Plays, type ResultLine } from '../player/player.ts'
import { runtimeEnd } from '../player/programs.ts'
import type { LabEvent } from '../topology/topology.ts'
import {
  IPERF_STEP_MS,
  type IperfFigures,
  type IperfReport,
  IperfServers,
  iperfFigures,
  iperfParameters,
  iperfRemarks,
  iperfReport,
} from './iperf-plan.ts'
import { pathRate } from './path-rate.ts'
import type { WholeStage } from './whole-stage.ts'

const INTERVAL_SECONDS = 1
/** Share of its limit from which a sender counts as held back by it. */
const CAPPED_SHARE = 0.98

/** The reason of a test that was still running at the end of the simulation. */
const CUT_SHORT = 'the lab ended before it; let the lab run longer (--seconds), or shorten "for="'

declare module '../player/player.ts' {
  interface PlayerReports {
    readonly iperf: readonly IperfReport[]
  }
}

export class LabIperf extends Player<WholeStage> {
  override readonly order = 20
  override readonly endingTurn = 1
  readonly plays: Plays = { iperf: event => this.begin(event) }
  private readonly servers = new IperfServers()
  private readonly runs: Promise<IperfReport>[] = []
  /** Reports of the tests that have ended. */
  private readonly reported: IperfReport[] = []
  /** At the end: the reports of all tests, in start order. */
  private all: IperfReport[] = []
  private readonly over = new AbortController()

  override async prepare(): Promise<void> {
    const message = (await unknownNames(this.stage.topology)).find(Boolean)
    if (message) throw new StackError('ERR_BAD_CONFIG', message)
  }

  private begin(event: LabEvent): void {
    const [from = '', to = ''] = event.targets
    const test = this.servers.use(event, this.stage.topology, (port, isOwn) => this.test(event, port, isOwn))
    const run = iperfReport(this.stage.flowNames.take(from, to, event.options['name']), test)
    this.runs.push(run)
    void run.then(report => {
      this.reported.push(report)
      if (report.failed !== null) this.say(`iperf ${from} ${to}: ${report.failed}`)
    })
  }

  private async test(event: LabEvent, port: number, isOwn: boolean): Promise<IperfFigures> {
    const [client, server] = event.targets.map(name => this.lab.node(name))
    const asked = iperfParameters(event)
    // Computing takes no virtual time, so a sender needs a limit. On a fast path it must be well above the path's rate.
    const rate = pathRate(this.stage.topology, this.lab.faultState().links, client!.name, server!.name)
    const bitsPerSecond = asked.bitsPerSecond || (rate > TIMELESS_BITS_PER_SECOND ? Math.ceil(2 * rate) : 0)
    const { transport } = event.options
    const closeServer = isOwn ? await serve(server!, port, transport) : null
    try {
      const address = this.addressOf(server!.name)
      const figures = await this.measure(client!, address, port, { ...asked, bitsPerSecond }, transport)
      const limit = bitsPerSecond || TIMELESS_BITS_PER_SECOND
      const isCapped = asked.bitsPerSecond === 0 && figures.bitsPerSecond > CAPPED_SHARE * limit
      if (isCapped)
        this.stage.world.deviations.note({
          kind: 'cap',
          place: `iperf ${client!.name} ${server!.name}`,
          count: 1,
          unit: 'flow',
          text: `held at ${limit / 1e6} Mbit/s, the limit of a simulated sender`,
          remedy: 'give a link or the event a rate',
        })
      return { ...figures, isCapped }
    } finally {
      closeServer?.()
    }
  }

  private async measure(
    node: Node,
    address: string,
    port: number,
    parameters: TestParameters,
    transport: string | undefined,
  ): Promise<IperfFigures> {
    const network = new TcpNetwork(node.runtime, transport)
    let end: EndLine | null = null
    const options = {
      network,
      address,
      port,
      parameters,
      intervalSeconds: INTERVAL_SECONDS,
      timeoutMs: IPERF_STEP_MS,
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
    if (end === null) throw new Error(this.over.signal.aborted ? CUT_SHORT : `${node.name} has died`)
    return iperfFigures(end, parameters)
  }

  override isBusy(): boolean {
    return this.reported.length < this.runs.length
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

/** Starts a server, which ends with its node at the latest. @returns a function that closes it */
async function serve({ runtime }: Node, port: number, transport: string | undefined): Promise<() => void> {
  const network = new TcpNetwork(runtime, transport)
  const server = await IperfServer.start({ network, port, intervalSeconds: INTERVAL_SECONDS, report() {} })
  const close = (): void => {
    runtime.ends.delete(close)
    server.close()
    network.close()
  }
  runtime.ends.add(close)
  return close
}

function iperfLine(report: IperfReport): ResultLine {
  const title = flowTitle('iperf', report)
  if (report.failed !== null) return { text: `${title}: ${report.failed}`, isProblem: true }
  const again = report.retransmits === null ? '' : `, ${report.retransmits} sent again`
  const rate = `${(report.bitsPerSecond / 1e6).toFixed(1)} Mbit/s`
  return { text: `${title}: ${rate}${again}${iperfRemarks(report)}`, isProblem: false }
}

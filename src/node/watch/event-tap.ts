/** Keeps the packets and marks of one stack in their order, as far as its budgets go, and counts the rest. */
import { MARK_KINDS, type Mark } from '../../stack/base/mark.ts'
import { TcpSampler } from '../../stack/inet/tcp/sampler.ts'
import { PacketCursor } from '../../stack/packet/reader.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { connectionNamesOf } from '../base/connection-names.ts'
import { ConnectionReports } from './connection-reports.ts'
import type { ConnectionEntry, EntrySink, EventEntry, MarkEntry } from './entries.ts'
import { type BudgetSize, FairBudget } from './fair-budget.ts'
import { classifyFlow, HIDDEN_FLOW, PACKET_FLOWS } from './packet-flow.ts'
import { PacketRing } from './packet-ring.ts'

type TapBudgets = Readonly<Record<'packets' | 'marks', BudgetSize>>

export const BUDGETS: TapBudgets = {
  packets: { burst: 4_000, perSecond: 2_000 },
  marks: { burst: 4_000, perSecond: 2_000 },
}
/** In virtual time a whole transfer can happen in one instant. */
const PROMPT_BUDGETS: TapBudgets = {
  packets: { burst: 60_000, perSecond: 6_000 },
  marks: { burst: 20_000, perSecond: 4_000 },
}
/** Each kind of mark is a flow, and so are the marks that change a role. */
const ROLE_FLOW = MARK_KINDS.length

const reader = new PacketCursor()

export interface TapOptions {
  readonly node: string
  readonly nowUs: () => number
  /** A TCP port whose packets are left out; -1 for none. */
  readonly hiddenPort: number
  /** Number of the processors that share the node's budgets. */
  readonly processors: number
  /** False to leave out all packets. Connections and queues are still sampled. */
  readonly hasPackets?: boolean
  /** Gets each entry at once. If null, they wait for {@link EventTap.take}. */
  readonly promptSink: EntrySink | null
}

export class EventTap {
  hasPackets: boolean
  private readonly runtime: Runtime
  readonly options: TapOptions
  private readonly packetBudget: FairBudget
  private readonly markBudget: FairBudget
  private readonly sampler: TcpSampler | null
  readonly reports: ConnectionReports
  private readonly ring: PacketRing
  /** Each waiting mark, with the number of waiting packets that came before it. */
  private marks: { readonly after: number; readonly entry: MarkEntry }[] = []
  private omitted = 0

  constructor(runtime: Runtime, options: TapOptions) {
    const { promptSink, processors } = options
    const { packets, marks } = promptSink === null ? BUDGETS : PROMPT_BUDGETS
    const share = ({ burst, perSecond }: BudgetSize, flows: number): FairBudget =>
      new FairBudget(
        { burst: Math.floor(burst / processors), perSecond: perSecond / processors },
        flows,
        runtime.clock.now(),
      )
    this.runtime = runtime
    this.options = options
    this.hasPackets = options.hasPackets ?? true
    this.packetBudget = share(packets, PACKET_FLOWS)
    this.markBudget = share(marks, ROLE_FLOW + 1)
    this.sampler = TcpSampler.forRuntime(runtime)
    this.reports = new ConnectionReports(options.node, options.hiddenPort, connectionNamesOf(runtime))
    this.ring = new PacketRing(promptSink === null ? packets.burst : 1, runtime.arena.memory)
  }

  /** @param mp - borrowed @param isInner - the packet stays within the node, so it is not kept */
  packet(link: string, mp: Mblk, isSent: boolean, isInner = false): void {
    if (!isSent) this.sampler?.onPacket(mp)
    if (!this.hasPackets || isInner) return
    reader.read(mp)
    const flow = classifyFlow(reader, isSent, this.options.hiddenPort)
    if (flow !== HIDDEN_FLOW && this.admits(this.packetBudget, flow)) this.capture(link, mp, isSent)
  }

  mark(mark: Mark): void {
    const flow = mark.role === undefined ? MARK_KINDS.indexOf(mark.kind) : ROLE_FLOW
    if (!this.admits(this.markBudget, flow)) return
    const { node, nowUs, promptSink } = this.options
    const entry: MarkEntry = { type: 'mark', node, us: nowUs(), ...mark }
    if (promptSink === null) this.marks.push({ after: this.ring.count, entry })
    else promptSink([entry])
  }

  /**
   * Returns the waiting entries, and a gap for those that were left out. Only this refills the budgets of a tap that
   * is not prompt, so they bound its memory too, and stay fair while a reader is slow.
   */
  take(): EventEntry[] {
    const { ring, runtime } = this
    const { node, nowUs, promptSink } = this.options
    const entries: EventEntry[] = []
    let slot = 0
    for (const { after, entry } of this.marks) {
      while (slot < after) entries.push(ring.entry(slot++, node))
      entries.push(entry)
    }
    while (slot < ring.count) entries.push(ring.entry(slot++, node))
    if (this.omitted > 0) entries.push({ type: 'gap', node, us: nowUs(), count: this.omitted })
    this.marks = []
    this.omitted = ring.count = 0
    if (promptSink === null)
      for (const budget of [this.packetBudget, this.markBudget]) budget.refill(runtime.clock.now())
    return entries
  }

  takeConnections(us: number): ConnectionEntry[] {
    return this.sampler === null ? [] : this.reports.take(this.sampler.read(), us)
  }

  private admits(budget: FairBudget, flow: number): boolean {
    if (budget.admits(flow)) return true
    if (this.options.promptSink !== null) {
      // A simulated program may log while its stack sleeps, whose recent time is then old.
      budget.refill(budget === this.markBudget ? this.runtime.clock.now() : this.runtime.recent[0]!)
      if (budget.admits(flow)) return true
    }
    this.omitted++
    return false
  }

  private capture(link: string, mp: Mblk, isSent: boolean): void {
    const { node, nowUs, promptSink } = this.options
    this.ring.add(link, mp, isSent, nowUs())
    if (promptSink === null) return
    this.ring.count = 0
    promptSink([this.ring.entry(0, node)])
  }
}

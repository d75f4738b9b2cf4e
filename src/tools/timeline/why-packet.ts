/** Finds the causes of a packet: the step that sent it or the packet that it answers, and why it was late or lost. */
import { HELD_NAME } from '../../stack/base/mark.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { type CauseList, PROMPT_US, quoted } from './cause-list.ts'
import {
  BARE_ACK,
  type EventTable,
  FAULT,
  FORWARDED,
  follow,
  LINK,
  PACKET,
  REPEATED,
  SENT,
  SENT_REPEATEDLY,
} from './event-table.ts'
import type { PacketHead } from './packet/head.ts'
import { isNeighbourDiscovery, isPing, parseReply } from './packet/replies.ts'
import { isSamePacket } from './sent-packets.ts'

/** Most marks and packets that one search reads. */
const READ_MAX = 500
/** Most segments between a retransmission and the first sending. */
const FLIGHT_MAX = 10_000
/** Shortest time on the way that is worth explaining, in µs. */
const LATE_US = 1_000

const NO_FAULT = 'and no fault explains that'

const formatMs = (us: number): string =>
  `${us < 10_000 ? Math.round(us / 100) / 10 : Math.round(us / 1_000)} ms`

export class PacketCauses {
  /** Sentences about the way of the packet that is asked about: its waits, or its loss. */
  readonly pathNotes: string[] = []
  /** The step or packet that made its first node send it; -1 if none is known. */
  origin = -1
  private readonly list: CauseList
  private readonly table: EventTable
  /** The sendings and receipts of that packet on its way. */
  private readonly own: Set<number>

  constructor(list: CauseList, index: number) {
    this.list = list
    this.table = list.events.table
    this.own = new Set([index])
  }

  explainPacket(index: number, depth: number): void {
    if (this.table.has(index, SENT)) this.explainSend(index, depth)
    else this.explainReceipt(index, depth)
  }

  /** Notes the packet that brought the news of a mark to the node of its effect, and why it had to be repeated. */
  noteCarrier(cause: number, effect: number, depth: number): void {
    const { table, list } = this
    const { lookback, events } = list
    const { lane } = table.columns
    // A packet that a router passes on causes none of its steps.
    const isForIt = (at: number): boolean =>
      [0, lane[effect]].includes(events.lanes.ofAddress(table.headAt(at).destination))
    const isCarrier = (at: number): boolean =>
      lookback.isData(at, lane[effect]!, lane[cause]!, 0) &&
      lookback.originOf(at, lane[cause]!) > cause &&
      isForIt(at)
    const all = lookback.all(effect, cause, isCarrier, READ_MAX)
    const name = table.markAt(cause)?.name ?? ''
    const named = all.find(at => events.describer.dissectAt(at).step?.test(name))
    const carrier = named ?? all[0] ?? -1
    if (!list.note(carrier, depth, 'in a packet to', named !== undefined || all.length === 1)) return
    const sending = lookback.originOf(carrier, lane[cause]!)
    if (sending < 0 || !table.has(sending, REPEATED)) return
    const original = this.originalOf(sending, table.headAt(sending))
    if (original < 0 || !events.describer.isLost(original)) return
    if (list.note(original, depth + 1, 'repeats', true)) this.noteFaultsOf(original, depth + 2)
  }

  private explainReceipt(index: number, depth: number): void {
    const { table, list } = this
    const sending = table.senderOf(index)
    const isRepeated = table.has(index, SENT_REPEATEDLY)
    this.followPath(index, sending, depth, isRepeated ? 'sent several times by' : 'sent by')
    if (sending < 0 || isRepeated || !this.own.has(index)) return
    const elapsedUs = table.columns.us[index]! - table.columns.us[sending]!
    if (elapsedUs < LATE_US) return
    const { describer } = list.events
    const faults = list.noteFaults(
      describer.laneAt(sending),
      describer.laneAt(index),
      sending,
      index,
      depth,
      false,
    )
    if (faults.length > 0) this.pathNotes.push(`It took ${formatMs(elapsedUs)}, during ${quoted(faults)}.`)
  }

  private followPath(index: number, earlier: number, depth: number, link: string): void {
    if (this.own.has(index)) this.own.add(earlier)
    this.list.pursue(earlier, depth, link, true)
  }

  private explainSend(index: number, depth: number): void {
    const { table, list } = this
    const { events } = list
    const isDropped = this.own.has(index) && this.noteWait(index, depth)
    if (!isDropped && events.describer.isLost(index)) {
      const reason = this.noteLoss(index, depth)
      if (this.own.has(index)) this.pathNotes.push(`It did not reach ${reason}.`)
    }
    const head = table.headAt(index)
    if (table.has(index, FORWARDED)) {
      const isSame = (at: number): boolean => isSamePacket(table.headAt(at), head)
      const receipt = this.latestPacket(index, 0, false, isSame)
      if (receipt >= 0) return this.followPath(index, receipt, depth, 'passes on')
    }
    if (table.has(index, REPEATED)) return this.explainRetransmit(index, head, depth)
    const [cause, link, isProved] = this.reasonToSend(index, head)
    if (this.own.has(index)) this.origin = cause
    if (this.own.has(index) && cause < 0 && isNeighbourDiscovery(head))
      this.pathNotes.push('A link sends that by itself, to find or check an address, or to announce its own.')
    // A chain of guesses from packet to packet explains nothing, and an election is no news at each heartbeat.
    const isEnd = isProved
      ? link === 'in its role'
      : table.columns.kind[cause] === PACKET || table.columns.kind[cause] === FAULT
    if (isEnd) list.note(cause, depth, link, isProved)
    else list.pursue(cause, depth, link, isProved)
  }

  private reasonToSend(index: number, head: PacketHead): [cause: number, link: string, isProved: boolean] {
    const { table, list } = this
    const { kind, subject, call } = table.columns
    const reply = parseReply(head)
    if (reply !== null) {
      const answers = (at: number): boolean => reply.answers(table.headAt(at))
      let request = this.latestPacket(index, 0, reply.hasSameEnds, answers)
      // A node reports its own packets too, as when it finds no neighbour for them.
      if (request < 0 && !reply.hasSameEnds) request = this.latestPacket(index, SENT, false, answers)
      if (request >= 0) return [request, reply.verb, true]
    }
    if (head.isBareAck)
      return [this.latestPacket(index, 0, true, at => !table.has(at, BARE_ACK)), 'acknowledges', false]
    const request = follow(call, index)
    const { step } = list.events.describer.dissectAt(index)
    const mark = step === undefined ? -1 : this.markNamed(step, index, request)
    if (mark >= 0) return [mark, 'for the step', true]
    if (request >= 0) return [request, 'answers', true]
    const role = step === undefined ? -1 : this.roleNamed(step, index)
    if (role >= 0) return [role, 'in its role', true]
    const trigger = list.triggerOf(index)
    if (trigger >= 0 && (kind[trigger] !== PACKET || subject[trigger] === subject[index]))
      return [trigger, 'right after', false]
    return [this.programOf(index, head), 'for the program', false]
  }

  /** The node's latest mark after `after` whose name matches, unless it answers another node, or gave it a lead. */
  private markNamed(name: RegExp, index: number, after: number): number {
    const { table } = this
    const { lane, kind, peer } = table.columns
    const isNamed = (at: number): boolean => {
      const mark = table.markAt(at)!
      const sender = table.senderOf(at)
      return (
        name.test(mark.name ?? '') && mark.term === undefined && (sender < 0 || lane[sender] === peer[index])
      )
    }
    return this.list.lookback.read(
      index,
      after,
      at => lane[at] === lane[index] && kind[at]! < PACKET,
      isNamed,
      READ_MAX,
    )
  }

  /** The mark of one of the node's present roles whose name matches. It may be far older than a search goes. */
  private roleNamed(name: RegExp, index: number): number {
    const { conditions, describer, table } = this.list.events
    const node = describer.laneAt(index)
    const marks = conditions
      .at(table.first + index)
      .flatMap(({ kind, target, from }) => (kind === 'role' && target === node ? from - table.first : []))
    return marks.find(at => at >= 0 && name.test(table.markAt(at)?.name ?? '')) ?? -1
  }

  /** The event of the lab that started a ping. */
  private programOf(index: number, head: PacketHead): number {
    const { conditions, describer, lanes, table } = this.list.events
    if (!isPing(head)) return -1
    const [node, peers] = [describer.laneAt(index), [head.destination, lanes.nameOf(head.destination)]]
    const ping = conditions
      .at(table.first + index)
      .find(one => one.kind === 'ping' && one.target === node && peers.includes(one.peer))
    return ping === undefined ? -1 : ping.from - table.first
  }

  private explainRetransmit(index: number, head: PacketHead, depth: number): void {
    const { table, list } = this
    const { lookback, events } = list
    const original = this.originalOf(index, head)
    const { peer, subject } = table.columns
    if (original < 0) return
    list.pursue(original, depth, 'repeats', true)
    const isLostAnswer = (at: number): boolean =>
      subject[at] === subject[index] &&
      lookback.isPacket(at, peer[index]!, SENT) &&
      events.describer.isLost(at)
    const isLost = events.describer.isLost(original)
    const lostAck = isLost ? -1 : (lookback.all(index, original, isLostAnswer).at(-1) ?? -1)
    const lost = isLost ? original : lostAck
    if (lostAck >= 0) list.note(lostAck, depth, 'without the lost acknowledgment', false)
    if (!this.own.has(index)) return
    if (lost < 0) {
      // Identical copies never count as lost.
      const faults = list.noteFaults(
        events.describer.laneAt(index),
        this.peerOf(index),
        original,
        index,
        depth,
        false,
      )
      const during = faults.length === 0 ? '' : `, after ${quoted(faults)}`
      this.pathNotes.push(`It repeats a packet that was not acknowledged in time${during}.`)
    } else {
      const what = isLost ? 'that' : 'whose acknowledgment'
      const reason = this.noteLoss(lost, depth + 1)
      this.pathNotes.push(`It repeats a packet ${what} did not reach ${reason}.`)
    }
  }

  /** The first sending of a repeated segment's first sequence number. */
  private originalOf(index: number, head: PacketHead): number {
    const { table } = this
    const { sameFlow } = table.columns
    let at = index
    for (let steps = 0; at >= 0 && steps < FLIGHT_MAX; steps++, at = follow(sameFlow, at)) {
      if (table.has(at, REPEATED)) continue
      const sent = table.headAt(at)
      const offset = (head.sequence - sent.sequence) | 0
      if (offset >= 0) return offset < sent.sequenceCount ? at : -1
    }
    return -1
  }

  /** Notes that the node's link held a packet back. @returns true if the packet never left the node */
  private noteWait(index: number, depth: number): boolean {
    const { table, list } = this
    const { lane, kind, subject, us } = table.columns
    const isHeld = (at: number): boolean => table.markAt(at)?.name?.startsWith(HELD_NAME) === true
    const held = list.lookback.next(index, us[index]! + PROMPT_US, at => lane[at] === lane[index])
    if (held < 0 || kind[held] !== LINK || !isHeld(held)) return false
    const isEnd = (at: number): boolean =>
      kind[at] === LINK && lane[at] === lane[index] && subject[at] === subject[held] && !isHeld(at)
    const end = list.lookback.next(held, Number.POSITIVE_INFINITY, isEnd)
    const address = `the hardware address of ${list.events.lanes.nameOf(table.texts.texts[subject[held]!]!)}`
    list.note(held, depth, 'waits, since', true)
    if (end < 0) {
      this.pathNotes.push(`It waits for ${address}.`)
      return true
    }
    const isDropped = table.markAt(end)!.misses !== undefined
    const waited = `waited ${formatMs(us[end]! - us[index]!)} for ${address}`
    if (list.note(end, depth, 'until', true) && !isDropped)
      list.note(list.triggerOf(end), depth + 1, 'right after', false)
    this.pathNotes.push(
      isDropped ? `It ${waited} in vain, ${this.noteFaultsOf(index, depth + 1)}.` : `It ${waited}.`,
    )
    return isDropped
  }

  /** Notes the faults that were on the way of a lost packet. @returns the end of a sentence that names them */
  private noteFaultsOf(index: number, depth: number): string {
    const { list } = this
    const faults = list.noteFaults(
      list.events.describer.laneAt(index),
      this.peerOf(index),
      index,
      index,
      depth,
    )
    return faults.length === 0 ? NO_FAULT : `after ${quoted(faults)}`
  }

  /** As {@link noteFaultsOf}. @returns the packet's destination, and the faults and modules that may have dropped it */
  private noteLoss(index: number, depth: number): string {
    const { list } = this
    const [peer, faults] = [this.peerOf(index), this.noteFaultsOf(index, depth)]
    const modules = list.droppingModules(list.events.describer.laneAt(index), peer, index)
    if (modules.length === 0) return `${peer}, ${faults}`
    const drops = modules.map(
      ({ node, stream, module, count }) =>
        `the module ${module} on ${stream} of ${node} dropped ${counted(count, 'packet')}`,
    )
    // The timeline has a packet once IP gets it, which is above the modules.
    const goal = modules.some(({ node }) => node === peer) ? `IP on ${peer}` : peer
    return `${goal}${faults === NO_FAULT ? '' : `, ${faults}`}. Around that time, ${drops.join(', and ')}`
  }

  private peerOf(index: number): string {
    return this.list.events.lanes.names[this.table.columns.peer[index]!]!
  }

  /** The node's latest packet before one that passes a test. @param direction - `SENT`, or 0 for a received one */
  private latestPacket(
    index: number,
    direction: number,
    hasSameEnds: boolean,
    test: (at: number) => boolean,
  ): number {
    const { lookback } = this.list
    const { lane, subject } = this.table.columns
    const isCandidate = (at: number): boolean =>
      (!hasSameEnds || subject[at] === subject[index]) && lookback.isPacket(at, lane[index]!, direction)
    return lookback.read(index, -1, isCandidate, test, READ_MAX)
  }
}

/** Sends packets through a module, and judges all that comes out. */
import { milliseconds } from '../../base/time.ts'
import { MTU_DEFAULT } from '../../base/wire.ts'
import { buildMessage } from '../../packet/build.ts'
import type { PacketSpec } from '../../packet/build-spec.ts'
import { adviceFor, type PacketProblem, PacketValidator } from '../../packet/verify/judge.ts'
import {
  blocksOf,
  formatSnapshot,
  type PacketSnapshot,
  parseSnapshot,
  takeSnapshot,
} from '../../packet/verify/snapshot.ts'
import * as link from '../../streams/link-info.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Dblk, type Mblk, OFFLOAD_CSUM_VALID } from '../../streams/mblk/mblk.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { type Bench, DIRECTIONS, type Direction, opposite } from './compliance-bench.ts'
import { expectNoFault, KEPT_VIEW } from './compliance-cause.ts'
import { ModuleMistake, sharedWriteError } from './compliance-error.ts'
import { endsOf } from './compliance-flow.ts'

const OFFLOADS = link.LINK_CSUM | link.LINK_TSO4 | link.LINK_TSO6 | link.LINK_USO
/** Wait for a packet that does not come out at once, unless the module gives its patience. */
const TIMEOUT = milliseconds(100)
/** Time for which packets wait for a neighbour's address. */
const RESOLUTION = milliseconds(1_000)

/** The way in which a packet is handed to the module. */
export interface TrialForm {
  /** Offset at which a second block begins. */
  readonly cut?: number
  /** The blocks that have another holder. */
  readonly shared?: 'all' | 'tail'
  /** A device has verified the checksum of a packet that goes up. */
  readonly isVerified?: boolean
  /** The packet is wrong already, so its result is wrong only if it is marked as verified. */
  readonly isDamaged?: boolean
  /** The packet is made from one that came out. */
  readonly isAnswer?: boolean
}

/** The bytes of a message with the room in front of each block, where another holder may have its headers. */
const bytesWithHeadroom = (mp: Mblk): Buffer =>
  Buffer.concat(blocksOf(mp).map(({ dblk, wptr }) => dblk.bytes.subarray(dblk.base, wptr)))

export class PacketTrial {
  private readonly bench: Bench
  private readonly validators = { down: new PacketValidator(), up: new PacketValidator() }
  readonly isJudging: boolean
  private readonly isDriver: boolean
  /** The first block of the last packet that came out. */
  private lastBlock: Dblk | null = null
  /** The packets that wait below the module, each with its bytes on arrival; null while none has to wait. */
  private waiting: [mp: Mblk, arrived: PacketSnapshot][] | null = null
  /** The link as the module reports it to IP. */
  private link: link.LinkInfo = { mtu: MTU_DEFAULT, capabilities: OFFLOADS, up: true }
  /** Number of packets that came out other than they went in. */
  changed = 0

  /** @param isJudging - false to check only that shared bytes stay untouched */
  constructor(bench: Bench, isJudging: boolean) {
    this.bench = bench
    this.isJudging = isJudging
    this.isDriver = Reflect.get(bench.info, 'driver') === true
    if (this.isDriver) bench.top.send(link.makeLinkQuery(bench.test.arena)!)
    else bench.bottom.send(link.makeLinkInfo(bench.test.arena, this.link)!)
    bench.settle()
    const report = bench.top.got.findLast(mp => link.controlCode(mp) === link.CTL_LINK_INFO)
    this.link = (report && link.readLinkInfo(report)) ?? this.link
  }

  get changesLink(): boolean {
    return this.link.mtu !== MTU_DEFAULT || !this.allows(OFFLOADS)
  }

  allows(capabilities: number): boolean {
    return (this.link.capabilities & capabilities) === capabilities
  }

  build(packet: PacketSpec | Uint8Array): PacketSnapshot {
    const mp = buildMessage(this.bench.test.arena, packet)
    const snapshot = takeSnapshot(mp)
    freemsg(mp)
    return snapshot
  }

  /** @returns the packets that came out at the far end */
  send(direction: Direction, packet: PacketSnapshot, form: TrialForm = {}): PacketSnapshot[] {
    const { test, options } = this.bench
    const { from, to } = endsOf(this.bench, direction)
    if (!from.canSend()) test.advance(options.patience ?? TIMEOUT)
    if (!from.canSend()) return []
    const { bytes } = packet
    const mp = buildMessage(test.arena, bytes, form.cut ? [form.cut] : [])
    mp.offload = packet.offload
    mp.csumStart = packet.csumStart
    mp.csumOffset = packet.csumOffset
    mp.gsoSize = packet.gsoSize
    if (form.isVerified && direction === 'up') mp.offload ||= OFFLOAD_CSUM_VALID
    const before = { ...packet, offload: mp.offload }
    const duplicate = form.shared && dupmsg((form.shared === 'tail' && mp.cont) || mp)
    const memory = duplicate && bytesWithHeadroom(duplicate)
    from.send(mp)
    test.settle()
    if (to.got.length === 0) test.advance(options.patience ?? TIMEOUT)
    // A driver that turns packets back has one probe for both ends, so the far end is emptied first.
    const out = { down: [], up: [], [direction]: this.take(direction) } as Record<Direction, PacketSnapshot[]>
    out[opposite(direction)] = this.take(opposite(direction))
    const report = (problem: string, after = out[direction][0]): string =>
      [
        `going ${direction}${form.cut ? `, in two blocks cut at byte ${form.cut}` : ''}: ${problem}`,
        formatSnapshot('before', before),
        after ? formatSnapshot('after', after) : 'after: nothing',
      ].join('\n')
    expectNoFault(test, () => report('the module failed'))
    if (duplicate && !bytesWithHeadroom(duplicate).equals(memory!))
      throw sharedWriteError(duplicate.dblk, report('bytes that another holder shares were changed'))
    if (duplicate) freemsg(duplicate)
    for (const outDirection of this.isJudging ? DIRECTIONS : [])
      for (const after of out[outDirection]) {
        const problem = this.findProblem(outDirection, before, after, form)
        // The advice is about calls and declarations that only a module has.
        if (problem !== null)
          throw new Error(report(problem.text, after) + (this.isDriver ? '' : `\n${adviceFor(problem)}`))
        if (!after.bytes.equals(bytes)) this.changed++
      }
    return out[direction]
  }

  /** The mistake of a wrong write to the last packet that came out. */
  wrongWrite(direction: Direction, text: string, details: string): ModuleMistake {
    const procedure = this.isDriver ? 'send' : direction
    return new ModuleMistake(text, { block: [this.lastBlock!, 'written'], procedure, details })
  }

  /** Keeps all packets that go down during `work`, as Ethernet does until a neighbour answers. */
  whileResolving(work: () => void): void {
    const waiting: NonNullable<typeof this.waiting> = (this.waiting = [])
    work()
    this.bench.test.advance(RESOLUTION)
    this.waiting = null
    const [mp, arrived] = waiting.find(([mp, { bytes }]) => !takeSnapshot(mp).bytes.equals(bytes)) ?? []
    if (mp !== undefined)
      throw new ModuleMistake(`a packet changed while it waited for ARP below the module. ${KEPT_VIEW}`, {
        block: [mp.dblk, 'viewed'],
        details: `${formatSnapshot('before', arrived!)}\n${formatSnapshot('after', takeSnapshot(mp))}`,
      })
    for (const [one] of waiting) freemsg(one)
  }

  private findProblem(
    direction: Direction,
    before: PacketSnapshot,
    after: PacketSnapshot,
    form: TrialForm,
  ): PacketProblem | null {
    const problem = this.validators[direction].findProblem(after)
    if (problem === null && before.gsoSize === 0) return null
    // A tunnel that gets a made-up datagram on its port unwraps a payload that never was a packet.
    if (
      !form.isAnswer &&
      parseSnapshot(after).family === 0 &&
      after.bytes.length <= parseSnapshot(before).payloadBytes
    )
      return null
    if (problem !== null && (after.offload & OFFLOAD_CSUM_VALID) !== 0)
      return { ...problem, text: `OFFLOAD_CSUM_VALID is stale: ${problem.text}` }
    if (direction === 'down' && before.gsoSize > 0 && after.gsoSize === 0 && after.bytes.length > MTU_DEFAULT)
      return {
        text: 'a GSO packet lost its gsoSize, and exceeds the MTU; keep it, split the packet, or use maskLinkCapabilities',
      }
    return form.isDamaged ? null : problem
  }

  private take(direction: Direction): PacketSnapshot[] {
    const { to } = endsOf(this.bench, direction)
    return to.take().flatMap(mp => {
      const packet = mp.type === M_DATA ? takeSnapshot(mp) : null
      if (packet !== null) this.lastBlock = mp.dblk
      if (packet !== null && direction === 'down' && this.waiting !== null) this.waiting.push([mp, packet])
      else freemsg(mp)
      return packet ?? []
    })
  }
}

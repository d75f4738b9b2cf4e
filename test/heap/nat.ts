/** The time and the allocations of a NAT module for one packet. scripts/measure/time-nat.mjs runs this. */
import { deepStrictEqual, notDeepStrictEqual } from 'node:assert'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { discardDriver, nullModule } from '../../src/stack/driver/null.ts'
import {
  buildFragments,
  buildMessage,
  buildPacket,
  type PacketSpec,
  SYN,
} from '../../src/stack/packet/index.ts'
import { dupmsg, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { type Queue, WR } from '../../src/stack/streams/queue.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { type Allocation, measureAllocation } from './allocation.ts'
import { natByHand } from './nat-by-hand.ts'

const INSIDE = ['10.1.0.10', 'fd01::10']
const OUTSIDE = ['203.0.113.99', '2001:db8::99']
const ROUNDS = 21
const TRIPS = 20_000

const { runtime, arena } = makeTestRuntime({ arenaOptions: { poison: false } })

/** Packets from the inside address to itself, so that both directions translate them. */
const CASES = INSIDE.flatMap((source, i) => {
  const ends = { source, destination: source }
  const forms: Record<string, PacketSpec | Uint8Array> = {
    TCP: { ...ends, tcp: {}, payload: 1_400 },
    'TCP super-packet': { ...ends, tcp: {}, payload: 14_000, gsoSize: 1_400 },
    SYN: { ...ends, tcp: { flags: SYN, options: [{ mss: 1_460 }, { windowScale: 7 }] } },
    UDP: { ...ends, udp: {}, payload: 64 },
    fragment: buildFragments({ ...ends, udp: {}, payload: 2_000 }, 1_500)[0]!,
    'ICMP error': { ...ends, icmp: { type: 3 }, payload: buildPacket({ ...ends, udp: {} }) },
  }
  return Object.entries(forms).map(([name, form]) => ({ name: `IPv${4 + 2 * i} ${name}`, form }))
})

/** One instance between two modules that catch its packets. */
class Rig {
  private caught: Mblk | null = null
  private readonly above: Queue
  private readonly below: Queue

  constructor(nat: ModuleInfo, inside: string[], outside: string[]) {
    const put = (q: Queue, mp: Mblk): void => {
      if (mp.type === M_DATA) this.caught = mp
      else putnext(q, mp)
    }
    const queues: Queue[] = []
    const open = (q: Queue): null => {
      queues.push(q)
      return null
    }
    const stream = Stream.open(runtime, discardDriver)
    stream.push({ ...nullModule, open, write: { put } })
    stream.push(nat, { inside, outside, mss: 1_200 })
    stream.push({ ...nullModule, open, read: { put } })
    this.below = queues[0]!
    this.above = WR(queues[1]!)
  }

  pass(mp: Mblk, isDown: boolean): Mblk {
    putnext(isDown ? this.above : this.below, mp)
    return this.caught!
  }
}

/** `out` translates both addresses of a packet, in two passes, and `back` restores them. */
function tripsOf(nat: ModuleInfo) {
  const forward = new Rig(nat, INSIDE, OUTSIDE)
  const inverse = new Rig(nat, OUTSIDE, INSIDE)
  return {
    out: (mp: Mblk): Mblk => inverse.pass(forward.pass(mp, true), false),
    back: (mp: Mblk): Mblk => forward.pass(inverse.pass(mp, true), false),
  }
}

/** One run is a shared chain of each form, whose later passes find it writable. */
export function natAllocation(nat: ModuleInfo): Promise<Allocation> {
  const { out, back } = tripsOf(nat)
  const messages = CASES.map(({ form }) => buildMessage(arena, form, [13]))
  // A measurement counts 35 to 60 KB however long it is, which has to stay well below 2 bytes a run.
  return measureAllocation(60_000, runs => {
    for (let i = 0; i < runs * messages.length; i++)
      freemsg(back(out(dupmsg(messages[i % messages.length]!)!)))
  })
}

/** @returns processor time for one pass, in ns */
function timed({ out, back }: ReturnType<typeof tripsOf>, mp: Mblk): number {
  const start = process.cpuUsage()
  for (let i = 0; i < TRIPS; i++) mp = back(out(mp))
  const { user, system } = process.cpuUsage(start)
  freemsg(mp)
  return (1_000 * (user + system)) / (4 * TRIPS)
}

/** Medians of interleaved rounds. Both modules must give the same bytes. */
export function natTimes(nat: ModuleInfo): object {
  const arms = [tripsOf(nat), tripsOf(natByHand as ModuleInfo)]
  for (const { name, form } of CASES) {
    const [ours, theirs] = arms.map(({ out }) => flat(out(buildMessage(arena, form))))
    deepStrictEqual(ours, theirs, name)
    notDeepStrictEqual(ours, flat(buildMessage(arena, form)), name)
  }
  const rounds = Array.from({ length: ROUNDS }, () =>
    CASES.map(({ form }) => arms.map(arm => timed(arm, buildMessage(arena, form)))),
  )
  const rows = CASES.map(({ name }, i) => {
    const [kit = 0, hand = 0] = arms.map(
      (_, arm) => rounds.map(round => round[i]![arm]!).sort((a, b) => a - b)[ROUNDS >> 1],
    )
    return [
      name,
      { 'kit, ns': Math.round(kit), 'by hand, ns': Math.round(hand), ratio: Number((kit / hand).toFixed(2)) },
    ]
  })
  return Object.fromEntries(rows)
}

/** The traffic of one link since its node is watched. */
import type { AnyQueue } from '../../stack/streams/module.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { CountsEntry } from './entries.ts'
import { IMPAIR_LOSSES } from './module-drops.ts'

export type LinkCounts = Pick<CountsEntry, 'packets' | 'bytes' | 'lost' | 'queued'>

const TUN_LOSSES = /^(rx-full|[rt]x-no-buffers|[rt]x-errors)$/
/** Names of the counters of lost packets, by module. */
const LOSSES: ReadonlyMap<string, RegExp> = new Map([
  ['impair', IMPAIR_LOSSES],
  ['wire', /^dropped-/],
  ['bypass', /^no-buffers$/],
  ['ether', /^waiting-dropped$/],
  ['tun', TUN_LOSSES],
  ['tap', TUN_LOSSES],
  ['ethernet', TUN_LOSSES],
])

const readQueues = (stream: Stream): AnyQueue[] =>
  stream.isClosed ? [] : [stream.top, ...stream.instances().map(({ queue }) => queue), stream.bottom]

function countLosses({ info, state }: AnyQueue): number {
  const names = LOSSES.get(info.name)
  let lost = 0
  if (names !== undefined)
    for (const [name, value] of Object.entries(info.counters?.(state) ?? {}))
      if (value > 0 && names.test(name)) lost += value
  return lost
}

function queuedBytes({ info, state, bytes, other }: AnyQueue): number {
  if (info.name !== 'impair') return bytes + other.bytes
  const { waiting } = info.describe!(state) as { waiting: Record<'in' | 'out', { bytes: number }> }
  return bytes + other.bytes + waiting.in.bytes + waiting.out.bytes
}

export class LinkMeter {
  packets = 0
  bytes = 0
  lost = 0
  /** The losses of each instance that are in `lost` already. So they stay when `impair` is taken off. */
  private readonly countedLosses = new WeakMap<AnyQueue, number>()

  /** @param stream - the link, if it may have lost packets before the watch began */
  constructor(stream?: Stream) {
    if (stream !== undefined) for (const q of readQueues(stream)) this.countedLosses.set(q, countLosses(q))
  }

  read(stream: Stream): LinkCounts {
    let queued = 0
    for (const q of readQueues(stream)) {
      const lost = countLosses(q)
      this.lost += Math.max(0, lost - (this.countedLosses.get(q) ?? 0))
      this.countedLosses.set(q, lost)
      queued += queuedBytes(q)
    }
    return { packets: this.packets, bytes: this.bytes, lost: this.lost, queued }
  }
}

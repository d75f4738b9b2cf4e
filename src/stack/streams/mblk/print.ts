/** What `console.log` shows of a message. Without this it would print the whole arena, to which every block refers. */
import { typeName } from './types.ts'

/** The key of the method that Node's `util.inspect` calls. */
export const INSPECT: unique symbol = Symbol.for('nodejs.util.inspect.custom')

const BLOCKS_SHOWN_MAX = 6
const BYTES_SHOWN_MAX = 24
/** A longer chain is probably a circle. */
const BLOCKS_COUNTED_MAX = 100_000
/** The names of the bits of `offload`, from the lowest. */
const OFFLOADS = ['CSUM_NEEDED', 'CSUM_VALID', '4', '8', 'GSO_TCP4', 'GSO_TCP6', 'GSO_UDP']
const FIELDS = ['band', 'flag', 'gsoSize', 'nextHop'] as const

type PrintableMblk = Readonly<
  Record<(typeof FIELDS)[number] | 'type' | 'rptr' | 'wptr' | 'offload' | 'csumStart' | 'csumOffset', number>
> & {
  readonly bytes: ArrayLike<number>
  readonly cont: PrintableMblk | null
  readonly dblk: { readonly ref: number }
  readonly at: { readonly holderName: string } | null
  readonly live: boolean
  readonly queued: boolean
  readonly keeper: unknown
}

function blockLine({ bytes, rptr, wptr, type, dblk, live }: PrintableMblk): string {
  if (!live) return 'a freed block'
  const length = Math.min(wptr - rptr, BYTES_SHOWN_MAX)
  const hex = Array.from({ length }, (_, i) => bytes[rptr + i]?.toString(16).padStart(2, '0'))
  const shared = dblk.ref > 1 ? ', shared' : ''
  return `${typeName(type)}, ${wptr - rptr} bytes${shared}: ${hex.join(' ')}${wptr - rptr > length ? ' …' : ''}`
}

/** One line for the message, and one for each of its first blocks. */
export function formatBlocks(mp: PrintableMblk): string {
  if (!mp.live) return 'Mblk { freed }'
  const blocks: PrintableMblk[] = []
  for (let bp: PrintableMblk | null = mp; bp && blocks.length < BLOCKS_COUNTED_MAX; bp = bp.cont)
    blocks.push(bp)
  const size = blocks.reduce((sum, { rptr, wptr }) => sum + wptr - rptr, 0)
  const offloads = OFFLOADS.filter((_, bit) => (mp.offload & (1 << bit)) !== 0)
  const parts = [
    `${size} bytes in ${blocks.length} ${blocks.length === 1 ? 'block' : 'blocks'}`,
    offloads.length > 0 && `offload: ${offloads.join(' ')}`,
    offloads[0] === 'CSUM_NEEDED' && `csumStart: ${mp.csumStart}, csumOffset: ${mp.csumOffset}`,
    ...FIELDS.map(field => mp[field] !== 0 && `${field}: ${mp[field]}`),
    mp.keeper === 'passed' && 'passed on',
    mp.queued && `queued on ${mp.at?.holderName}`,
  ]
  const lines = blocks.slice(0, BLOCKS_SHOWN_MAX).map(blockLine)
  if (blocks.length > lines.length) lines.push(`… ${blocks.length - lines.length} more`)
  return [`Mblk { ${parts.filter(Boolean).join(', ')} }`, ...lines].join('\n  ')
}

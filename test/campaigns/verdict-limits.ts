/** The limits on a packet's path, and a build of the simulator in which a test can shrink each of them. */
import { withEdits } from '../support/sim/mistaken.ts'
import type { playLab } from './verdict-labs.ts'

export interface TinyLimit {
  readonly name: string
  /** The new values, by `FILE#CONSTANT` or `FILE#CONSTANT.field`. Files are below `src/`. */
  readonly values: Readonly<Record<string, number>>
}

const tiny = (name: string, file: string, constant: string, value: number): TinyLimit => ({
  name,
  values: { [`${file}#${constant}`]: value },
})
const ofTcp = (setting: string, value: number): TinyLimit =>
  tiny(`TCP's ${setting}`, 'stack/transport/settings.ts', `TCP_SETTINGS.${setting}`, value)
const together = (name: string, ...limits: TinyLimit[]): TinyLimit => ({
  name,
  values: Object.assign({}, ...limits.map(({ values }) => values)),
})

const WAITING = 'stack/inet/ether/waiting-packets.ts'
const REASSEMBLY = 'stack/inet/ip/fragments/reassembly.ts'
const ICMP = 'stack/inet/icmp/rate-limit.ts'

export const ARP_QUEUE = tiny('the packets that wait for a neighbour', WAITING, 'NEIGHBOUR_PACKETS_MAX', 1)

export const TINY_LIMITS: readonly TinyLimit[] = [
  ARP_QUEUE,
  tiny('the bytes that wait for a neighbour', WAITING, 'NEIGHBOUR_BYTES_MAX', 100),
  tiny('the bytes that wait on a link', WAITING, 'LINK_BYTES_MAX', 100),
  tiny('the neighbours of a link', 'stack/inet/ether/neighbours.ts', 'NEIGHBOURS_MAX', 1),
  tiny("a switch's addresses", 'stack/inet/switch/mac-table.ts', 'MAC_TABLE_SIZE', 2),
  tiny("a switch's floods", 'stack/inet/switch/module.ts', 'FLOODS_PER_SECOND', 2),
  tiny('the datagrams in reassembly', REASSEMBLY, 'REASSEMBLY_LIMITS.datagrams', 2),
  tiny('the fragments of a datagram', REASSEMBLY, 'REASSEMBLY_LIMITS.fragments', 2),
  together(
    'the memory for reassembly',
    tiny('', REASSEMBLY, 'DEFAULT_BYTES_MAX', 4_096),
    tiny('', REASSEMBLY, 'REASSEMBLY_LIMITS.bytesHigh', 4_096),
  ),
  together(
    'the rate of ICMP errors',
    tiny('', ICMP, 'RATE_LIMIT_DEFAULTS.burst', 0),
    tiny('', ICMP, 'TOO_BIG_BURST', 0),
  ),
  tiny("a link's packets", 'stack/module/impair/link-capacity.ts', 'HELD_PACKETS_MAX', 8),
  tiny("a link's bytes", 'stack/module/impair/link-capacity.ts', 'HELD_BYTES_MAX', 8_000),
  together(
    "a node's memory",
    tiny('', 'lab/file/arena-sizes.ts', 'ARENA_BYTES_MIN', 2 ** 20),
    tiny('', 'lab/file/arena-sizes.ts', 'ARENA_BYTES_MAX', 2 ** 20),
  ),
  tiny("the filter's connections", 'stack/inet/filter/filter.ts', 'CONNECTIONS_DEFAULT', 16),
  tiny("the filter's waiting fragments", 'stack/inet/filter/fragments.ts', 'WAITING_MAX', 1),
  tiny('the accept queue', 'stack/inet/tcp/open/listener.ts', 'BACKLOG_MAX', 1),
  tiny("SACK's records", 'stack/inet/tcp/recover/sack.ts', 'RECORDS_MAX', 1),
  tiny('the ranges that TCP has resent', 'stack/inet/tcp/recover/resent.ts', 'RESENT_RANGES_MAX', 1),
  ofTcp('synBacklog', 1),
  ofTcp('connectionsMax', 2),
  ofTcp('reassemblySegments', 1),
  ofTcp('memoryBytes', 16_384),
  ofTcp('timeWaitMax', 1),
  ofTcp('resetsPerSecond', 1),
]

/** These make a writer wait, and drop nothing. The verdict leaves that out, although packets may swap places. */
export const BACK_PRESSURE: readonly TinyLimit[] = [
  tiny('the messages of a queue', 'stack/streams/queue.ts', 'QUEUE_MESSAGES_MAX', 2),
  tiny("a wire's queue", 'stack/driver/wire.ts', 'HIWAT', 1),
]

/** The verdict has these only for long flows. */
export const TINY_BUFFERS: readonly TinyLimit[] = [
  together('the buffer of a receiver', ofTcp('receiveBytes', 32_768), ofTcp('receiveBytesMax', 32_768)),
  together('the buffer of a sender', ofTcp('sendBytes', 32_768), ofTcp('sendBytesMax', 32_768)),
]

/** Sets a value. @returns the one before */
type Swap = (value: number) => number
/** The global through which the changed modules hand over their {@link Swap}s. */
const SWAPS = 'putnextTestSwaps'

/** Makes a constant of a module a variable, and publishes its {@link Swap}. */
function publish(code: string, key: string): string {
  const target = key.split('#')[1]!
  const declaration = new RegExp(`^((?:export )?)const (${target.split('.')[0]}\\b)`, 'm')
  if (!declaration.test(code)) throw new Error(`there is no constant ${key}`)
  const swap = `value => { const before = ${target}; ${target} = value; return before }`
  const changed = target.includes('.') ? code : code.replace(declaration, '$1let $2')
  return `${changed}\n;globalThis.${SWAPS}.set('${key}', ${swap})\n`
}

export type PlayWith = (limit: TinyLimit | null, text: string) => ReturnType<typeof playLab>

/** Builds the simulator once for all limits. @returns a function that plays a lab with one of them tiny */
export async function shrinkableSimulator(): Promise<PlayWith> {
  const swaps = new Map<string, Swap>()
  Object.assign(globalThis, { [SWAPS]: swaps })
  const all = [...TINY_LIMITS, ...BACK_PRESSURE, ...TINY_BUFFERS]
  const edits = [...new Set(all.flatMap(({ values }) => Object.keys(values)))].map(key => ({
    file: `src/${key.split('#')[0]}`,
    edit: (code: string) => publish(code, key),
  }))
  const built = await withEdits<{ playLab: typeof playLab }>(edits, 'test/campaigns/verdict-labs.ts')
  return async (limit, text) => {
    const undos = Object.entries(limit?.values ?? {}).map(([key, value]) => {
      const swap = swaps.get(key)!
      const before = swap(value)
      return () => swap(before)
    })
    try {
      return await built.playLab(text)
    } finally {
      for (const undo of undos) undo()
    }
  }
}

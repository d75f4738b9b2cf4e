/** The scenario drawn from a seed: a link, two stacks, and the behaviour of the programs on them. */
import { Prng, type Random } from '../../../stack/base/prng.ts'
import type { ConnectionSettings, TcpSettings } from '../../../stack/transport/settings.ts'

/** One side of a connection: what it sends, and how. */
export interface SenderPlan {
  readonly bytes: number
  /** Maximum bytes per write. */
  readonly chunk: number
  /** Number of writes per 1,000 that are followed by a pause, and the longest pause in milliseconds. */
  readonly pauses: number
  readonly pauseMs: number
  /** Maximum bytes per read. The reader pauses as often as the writer. */
  readonly take: number
  /** Whether this side sends only after the peer's data has ended, like a server answering a request. */
  readonly answers: boolean
  /** Reads nothing until all of its own data is written, however long that keeps its window closed. */
  readonly readsLate: boolean
  /** Closes the connection only after TCP has ended it, not as soon as its own part is done. */
  readonly lingers: boolean
  readonly settings: Partial<ConnectionSettings>
}

export interface ConnectionPlan {
  /** When the client connects, in milliseconds. */
  readonly beginsMs: number
  readonly family: 4 | 6
  readonly client: SenderPlan
  readonly server: SenderPlan
}

/** The conditions of one soak test run, which are generated from its seed. */
export interface Scenario {
  readonly seed: number
  readonly mtu: number
  /** Whether the link accepts super-segments. Impairments that act on single packets turn this off again. */
  readonly offload: boolean
  /** Options of the module `impair`, for each side. */
  readonly impair: readonly [Readonly<Record<string, unknown>>, Readonly<Record<string, unknown>>]
  /** When the link is cut, and for how long; none if null. */
  readonly cut: { readonly atMs: number; readonly forMs: number } | null
  readonly tcp: readonly [Partial<TcpSettings>, Partial<TcpSettings>]
  readonly connections: readonly ConnectionPlan[]
}

/** Seed salt that gives late readers their own random sequence. */
const LATE_READER_SALT = 0x1a7e

/** Draws a log-uniform number, so that small and large values are equally likely. */
function logUniform(random: Random, least: number, most: number): number {
  return Math.round(least * power(most / least, random.unit()))
}

/**
 * Computes a power by square roots, which are exact everywhere. `**` differs between Node versions, and a seed must
 * always give the same scenario.
 * @param exponent - 0 to 1
 */
function power(base: number, exponent: number): number {
  let result = 1
  let root = base
  for (let rest = 2 * exponent; rest > 0; rest = 2 * (rest % 1)) {
    root = Math.sqrt(root)
    if (rest >= 1) result *= root
  }
  return result
}

const chance = (random: Random, probability: number): boolean => random.unit() < probability
const pick = <T>(random: Random, choices: readonly T[]): T => choices[random.below(choices.length)]!
/** Zero in half of the cases, else up to `most`. */
const zeroOrUpTo = (random: Random, most: number): number => (chance(random, 0.5) ? 0 : random.unit() * most)

interface Impairment {
  readonly loss: number
  readonly corrupt: number
  readonly reorder: number
  readonly jitter: number
  readonly [option: string]: unknown
}

function randomImpairment(random: Random): Impairment {
  const delay = chance(random, 0.1) ? 1_000 * random.unit() : zeroOrUpTo(random, 100)
  return {
    seed: random.int32() >>> 0,
    delay,
    jitter: Math.min(delay, zeroOrUpTo(random, chance(random, 0.2) ? 200 : 20)),
    jitterReorder: chance(random, 0.5),
    loss: zeroOrUpTo(random, chance(random, 0.2) ? 0.2 : 0.05),
    duplicate: zeroOrUpTo(random, chance(random, 0.2) ? 0.5 : 0.05),
    reorder: zeroOrUpTo(random, chance(random, 0.2) ? 0.5 : 0.1),
    corrupt: zeroOrUpTo(random, 0.03),
    ...(chance(random, 0.3)
      ? { rate: logUniform(random, 1e6, 1e9), limit: logUniform(random, 10, 400) }
      : {}),
  }
}

function randomSenderPlan(random: Random, isResponder: boolean): SenderPlan {
  const bytes = chance(random, 0.1) ? 0 : logUniform(random, 1, 1_500_000)
  return {
    bytes,
    chunk: logUniform(random, 1 + (bytes >> 9), 100_000),
    pauses: chance(random, 0.3) ? logUniform(random, 1, 200) : 0,
    pauseMs: logUniform(random, 1, 3_000),
    take: logUniform(random, 500, 300_000),
    answers: isResponder,
    readsLate: false,
    lingers: chance(random, 0.5),
    settings: {
      noDelay: chance(random, 0.5),
      // A longer list would change the run of every seed.
      congestion: pick(random, ['cubic', 'newreno']),
      quickAck: chance(random, 0.1),
      ...(chance(random, 0.2) ? { receiveBytes: logUniform(random, 4_096, 100_000) } : {}),
      ...(chance(random, 0.2) ? { sendBytes: logUniform(random, 4_096, 100_000) } : {}),
      ...(chance(random, 0.1) ? { maxSegment: logUniform(random, 100, 1_400) } : {}),
    },
  }
}

const randomTcpSettings = (random: Random): Partial<TcpSettings> => ({
  timestamps: chance(random, 0.75) ? 1 : 0,
  sack: chance(random, 0.75) ? 1 : 0,
  windowScaling: chance(random, 0.8) ? 1 : 0,
  ecn: pick(random, [0, 1, 2]),
  synCookies: pick(random, [0, 1, 1, 2]),
  mtuProbing: pick(random, [0, 1, 2]),
  pacing: chance(random, 0.25) ? 1 : 0,
  autoTuning: chance(random, 0.8) ? 1 : 0,
  delayedAckMs: pick(random, [0, 40, 40, 499]),
  initialWindowSegments: pick(random, [1, 3, 10, 10, 64]),
  rtoMinMs: pick(random, [50, 200, 200, 1_000]),
  reassemblySegments: pick(random, [100, 1_024, 1_024]),
  ...(chance(random, 0.2) ? { memoryBytes: logUniform(random, 1_048_576, 4_194_304) } : {}),
})

/**
 * Whether SYN cookies may be forced: not if a client waits for the server to send first, or the client's path is
 * impaired. With cookies the server keeps no state. If the handshake's last segment is lost, the server learns of the
 * connection only when the client sends more. If segments are reordered, a valid one may seem to carry a wrong cookie
 * (RFC 4987 §3.6).
 */
function mayForceCookies(connections: readonly ConnectionPlan[], impairment: Impairment): boolean {
  return (
    !connections.some(plan => plan.client.answers) &&
    impairment.loss + impairment.corrupt + impairment.reorder + impairment.jitter === 0
  )
}

function randomConnection(random: Random, mtu: number): ConnectionPlan {
  const client = randomSenderPlan(random, chance(random, 0.1))
  return {
    beginsMs: random.below(500),
    // RFC 8200 §5: IPv6 requires an MTU of at least 1,280.
    family: mtu < 1_280 ? 4 : pick(random, [4, 6] as const),
    client,
    // If each side waited for the end of the other's data, neither would send.
    server: randomSenderPlan(random, !client.answers && chance(random, 0.4)),
  }
}

/** Whether a reader may close its window. TCP aborts such a connection when it is out of memory (RFC 6429). */
function mayCloseWindow({ client, server }: ConnectionPlan): boolean {
  return [client, server].some(
    ({ pauses, readsLate, settings }) => pauses > 0 || readsLate || settings.receiveBytes !== undefined,
  )
}

/** Removes `memoryBytes`, so that TCP uses its default budget. */
function withoutBudget({ memoryBytes: _, ...rest }: Partial<TcpSettings>): Partial<TcpSettings> {
  return rest
}

/**
 * Makes one side of some connections read late. The connection would deadlock if both sides read late, or if the late
 * reader also waited for the end of the peer's data.
 */
function withRandomLateReader(random: Random, plan: ConnectionPlan): ConnectionPlan {
  const side = pick(random, ['client', 'server'] as const)
  if (!chance(random, 0.3) || plan[side].answers) return plan
  // Small buffers, so that both directions are full at once.
  const buffers = { receiveBytes: logUniform(random, 4_096, 32_768), sendBytes: 4_096 }
  const settings = { ...plan[side].settings, ...buffers }
  return { ...plan, [side]: { ...plan[side], readsLate: true, settings } }
}

const linger = (plan: ConnectionPlan): ConnectionPlan => ({
  ...plan,
  client: { ...plan.client, lingers: true },
  server: { ...plan.server, lingers: true },
})

/** The same seed gives the same scenario. */
export function randomScenario(seed: number): Scenario {
  const random = new Prng(seed)
  const mtu = pick(random, [576, 1_280, 1_500, 1_500, 9_000])
  const late = new Prng(seed ^ LATE_READER_SALT)
  const connections = Array.from({ length: 1 + random.below(4) }, () => randomConnection(random, mtu)).map(
    plan => withRandomLateReader(late, plan),
  )
  let [client, server] = [randomTcpSettings(random), randomTcpSettings(random)]
  const impair = [randomImpairment(random), randomImpairment(random)] as const
  if (server.synCookies === 2 && !mayForceCookies(connections, impair[0]))
    server = { ...server, synCookies: 1 }
  if (connections.some(mayCloseWindow)) [client, server] = [withoutBudget(client), withoutBudget(server)]
  // On a very lossy path the programs linger: TCP gives a closed connection only limited time to finish, and such a
  // path may need longer.
  const isBad = impair.some(({ loss, corrupt }) => loss + corrupt > 0.03)
  return {
    seed,
    mtu,
    offload: chance(random, 0.5),
    impair,
    cut: chance(random, 0.15) ? { atMs: random.below(2_000), forMs: logUniform(random, 10, 8_000) } : null,
    tcp: [client, server],
    connections: isBad ? connections.map(linger) : connections,
  }
}

/**
 * Measures how flows between two stacks share one bottleneck, in virtual time. The event loop runs at irregular
 * intervals, as in a real process; otherwise phase effects would decide the shares.
 */
import { Prng } from '../../../stack/base/prng.ts'
import { TcpConnection, TcpListener } from '../../../stack/socket/tcp-endpoint.ts'
import { allocb, dupmsg, freemsg, LINK_CSUM, type Mblk } from '../../../stack/streams/index.ts'
import { Stacks } from '../stacks.ts'

export interface SharePlan {
  readonly seed: number
  readonly flows: number
  /** Options of the module `impair`, towards the receiver. */
  readonly link: Readonly<Record<string, unknown>>
  readonly delay: string
  readonly warmupSeconds: number
  readonly seconds: number
  /** Microseconds between two turns of the loop, on average. */
  readonly turnUs: number
}

const PORT = 9
const ARENA_BYTES = 200 * 1024 * 1024
const CHUNK_BYTES = 65_536
const WAY_BACK_PACKETS = 20_000

class Share {
  private readonly plan: SharePlan
  private readonly random: Prng
  private readonly stacks: Stacks
  private readonly chunk: Mblk
  private readonly connections: readonly TcpConnection[]

  constructor(plan: SharePlan) {
    this.plan = plan
    const { seed, link, delay, flows } = plan
    this.random = new Prng(seed)
    this.stacks = new Stacks({
      seed,
      arena: { sizeBytes: ARENA_BYTES, poison: false },
      // No segmentation offload, so that packets enter the link's queue one by one.
      wire: { capabilities: LINK_CSUM },
      impair: [
        { delay, ...link },
        { delay, limit: WAY_BACK_PACKETS },
      ],
    })
    this.chunk = allocb(this.stacks.arena, CHUNK_BYTES)!
    this.chunk.wptr += CHUNK_BYTES
    this.discard()
    this.connections = Array.from({ length: flows }, () => this.connect())
  }

  private discard(): void {
    const listener = TcpListener.open(this.stacks.server.runtime, { port: PORT })
    listener.onConnection = () => {
      for (let each = listener.accept(); each !== null; each = listener.accept()) {
        const connection = each
        connection.onReadable = () => {
          for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) freemsg(mp)
        }
      }
    }
  }

  private connect(): TcpConnection {
    const connection = TcpConnection.connect(this.stacks.client.runtime, {
      address: this.stacks.server.address,
      port: PORT,
    })
    const more = (): void => {
      for (let mp = dupmsg(this.chunk); mp !== null; mp = dupmsg(this.chunk)) {
        if (!connection.putmsg(mp)) return freemsg(mp)
      }
    }
    connection.onWritable = more
    connection.onConnect = more
    return connection
  }

  runUntil(seconds: number): void {
    const { stacks, random, plan } = this
    const end = stacks.atMs(seconds * 1_000)
    while (stacks.clock.now() < end)
      stacks.moveTo(
        Math.min(end, Math.max(stacks.nextDeadline(), stacks.clock.now() + random.below(2 * plan.turnUs))),
      )
  }

  /** Bytes of each flow that the peer has acknowledged. */
  delivered(): number[] {
    return this.connections.map(connection => {
      const info = connection.info()
      return connection.bytesWritten - (info === null ? 0 : info.unackedBytes + info.notSentBytes)
    })
  }

  finish(): void {
    for (const connection of this.connections) connection.onWritable = null
    freemsg(this.chunk)
    this.stacks.finish()
  }
}

/** @returns each flow's throughput in bits per second; deterministic for a given plan */
export function share(plan: SharePlan): number[] {
  const run = new Share(plan)
  run.runUntil(plan.warmupSeconds)
  const before = run.delivered()
  run.runUntil(plan.warmupSeconds + plan.seconds)
  const rates = run.delivered().map((bytes, i) => ((bytes - before[i]!) * 8) / plan.seconds)
  run.finish()
  return rates
}

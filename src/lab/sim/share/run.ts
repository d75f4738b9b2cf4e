/**
 * Measures how flows between two stacks share one bottleneck, in virtual time. The event loop runs at irregular
 * intervals, as in a real process; otherwise phase effects would decide the shares.
 */
import { Prng } from '../../../stack/base/prng.ts'
import type { AnyDiscipline } from '../../../stack/module/impair/discipline.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { LINK_CSUM } from '../../../stack/streams/link-info.ts'
import { allocb, dupmsg, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
import { congestionControlsOf } from '../../../stack/transport/congestion/controls.ts'
import { registerCongestionControl } from '../../../stack/transport/congestion/define.ts'
import type { TcpSettings } from '../../../stack/transport/settings.ts'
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

type SharedLink = Pick<SharePlan, 'seed' | 'link' | 'delay' | 'turnUs'>

/** The name of a built-in congestion control, or a definition. */
export type ControlChoice = string | CongestionControl

export const controlName = (control: ControlChoice): string =>
  typeof control === 'string' ? control : control.name

/** Jain's fairness index: 1 if all shares are equal, 1/n if one flow gets everything. */
export const jainIndex = (shares: readonly number[]): number =>
  shares.reduce((a, b) => a + b, 0) ** 2 / (shares.length * shares.reduce((a, b) => a + b * b, 0))

const PORT = 9
const ARENA_BYTES = 200 * 1024 * 1024
const CHUNK_BYTES = 65_536
const WAY_BACK_PACKETS = 20_000

export class SharedRun {
  readonly connections: TcpConnection[] = []
  private readonly plan: SharedLink
  private readonly random: Prng
  private readonly stacks: Stacks
  private readonly chunk: Mblk

  constructor(plan: SharedLink, tcp: Partial<TcpSettings> = {}, queues: readonly AnyDiscipline[] = []) {
    this.plan = plan
    const { seed, link, delay } = plan
    this.random = new Prng(seed)
    this.stacks = new Stacks({
      seed,
      tcp: [tcp, tcp],
      queues,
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
    this.discard({ port: PORT })
  }

  private discard(options: Parameters<typeof TcpListener.open>[1]): void {
    const listener = TcpListener.open(this.stacks.server.runtime, options)
    listener.onConnection = () => {
      for (let each = listener.accept(); each !== null; each = listener.accept()) {
        const connection = each
        connection.onReadable = () => {
          for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) freemsg(mp)
        }
      }
    }
  }

  /** A control with `exactEcn` needs a receiver that has it too. @returns the port */
  private receiverFor(control: ControlChoice): number {
    if (typeof control === 'string' || !control.exactEcn) return PORT
    const port = PORT + 1 + this.connections.length
    registerCongestionControl(this.stacks.server.runtime, control)
    this.discard({ port, settings: { congestion: control.name } })
    return port
  }

  connect(control: ControlChoice): void {
    const { runtime } = this.stacks.client
    const congestion = controlName(control)
    if (typeof control !== 'string' && congestionControlsOf(runtime).get(congestion) !== control)
      registerCongestionControl(runtime, control)
    const connection = TcpConnection.connect(runtime, {
      address: this.stacks.server.address,
      port: this.receiverFor(control),
      settings: { congestion },
    })
    const more = (): void => {
      for (let mp = dupmsg(this.chunk); mp !== null; mp = dupmsg(this.chunk)) {
        if (!connection.putmsg(mp)) return freemsg(mp)
      }
    }
    connection.onWritable = more
    connection.onConnect = more
    this.connections.push(connection)
  }

  /** The reasons why figures would not be those of the chosen controls. */
  faults(): string[] {
    const fallbacks = this.stacks.client.events.filter(({ name }) => name === 'tcp.congestion-fault')
    const ends = this.connections.flatMap(({ closeReason }) => closeReason ?? [])
    return [
      ...fallbacks.map(({ text }) => text),
      ...this.stacks.errors,
      ...ends.map(reason => `a connection ended: ${reason}`),
    ]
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
  const run = new SharedRun(plan)
  for (let i = 0; i < plan.flows; i++) run.connect('cubic')
  run.runUntil(plan.warmupSeconds)
  const before = run.delivered()
  run.runUntil(plan.warmupSeconds + plan.seconds)
  const rates = run.delivered().map((bytes, i) => ((bytes - before[i]!) * 8) / plan.seconds)
  run.finish()
  return rates
}

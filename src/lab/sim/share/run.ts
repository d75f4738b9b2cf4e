/**
 * Measures how flows between two stacks share one bottleneck, in virtual time. The event loop runs at irregular
 * intervals, as in a real process; otherwise phase effects would decide the shares.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { withOptions } from '../../../stack/base/named-options.ts'
import { Prng } from '../../../stack/base/prng.ts'
import type { AnyDiscipline } from '../../../stack/module/impair/discipline.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { LINK_CSUM } from '../../../stack/streams/link-info.ts'
import { allocb, dupmsg, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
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

/** The name of a built-in congestion control with any options (`cubic:beta=0.8`), or a definition, or one with options. */
export type ControlChoice =
  string | CongestionControl | { readonly control: CongestionControl; readonly options: object }

/** The setting `congestion` that selects the control. */
export function controlName(choice: ControlChoice): string {
  if (typeof choice === 'string') return choice
  return 'control' in choice ? withOptions(choice.control.name, choice.options) : choice.name
}

const definitionOf = (choice: ControlChoice): CongestionControl | null =>
  typeof choice === 'string' ? null : 'control' in choice ? choice.control : choice

const PORT = 9
const ARENA_BYTES = 200 * 1024 * 1024
const CHUNK_BYTES = 65_536
const RETURN_PATH_PACKETS = 20_000

export class SharedRun {
  readonly connections: TcpConnection[] = []
  private readonly plan: SharedLink
  private readonly random: Prng
  private readonly stacks: Stacks
  private readonly chunk: Mblk
  private readonly defined = new Map<string, CongestionControl>()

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
        { delay, limit: RETURN_PATH_PACKETS },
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
  private receiverFor(control: CongestionControl | null, congestion: string): number {
    if (!control?.exactEcn) return PORT
    const port = PORT + 1 + this.connections.length
    registerCongestionControl(this.stacks.server.runtime, control)
    this.discard({ port, settings: { congestion } })
    return port
  }

  private register(control: CongestionControl): void {
    // A stack has one control of each name, so both flows would run the later definition.
    if ((this.defined.get(control.name) ?? control) !== control)
      throw new StackError('ERR_BAD_ARGUMENT', `two congestion controls are named ${control.name}`, {
        hint: 'rename one, or give one definition twice, as { control, options }',
      })
    this.defined.set(control.name, control)
    registerCongestionControl(this.stacks.client.runtime, control)
  }

  connect(choice: ControlChoice): void {
    const { runtime } = this.stacks.client
    const congestion = controlName(choice)
    const control = definitionOf(choice)
    if (control !== null) this.register(control)
    const connection = TcpConnection.connect(runtime, {
      address: this.stacks.server.address,
      port: this.receiverFor(control, congestion),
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
    const withoutEcn = this.stacks.client.runtime.deviations
      .read()
      .deviations.filter(({ kind, place }) => kind === 'skipped' && place.startsWith('tcp/'))
    const ends = this.connections.flatMap(({ closeReason }) => closeReason ?? [])
    return [
      ...fallbacks.map(({ text }) => text),
      ...this.stacks.errors,
      ...withoutEcn.map(({ text }) => `a connection ${text}`),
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

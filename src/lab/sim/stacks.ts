/** Two stacks joined by a wire, or one with its loopback, in virtual time: for programs that need no node around them. */
import { type Instant, milliseconds } from '../../stack/base/time.ts'
import { Lockstep } from '../../stack/checks/lockstep.ts'
import { impairModule, makeWire, type WireOptions } from '../../stack/driver/index.ts'
import { InetStack } from '../../stack/inet/stack.ts'
import type { AnyDiscipline } from '../../stack/module/impair/discipline.ts'
import { registerQueue } from '../../stack/module/impair/disciplines.ts'
import { Arena, type ArenaOptions } from '../../stack/streams/mblk/arena.ts'
import type { AnyDriver } from '../../stack/streams/module.ts'
import type { Runtime, StackEvent } from '../../stack/streams/runtime.ts'
import { Stream } from '../../stack/streams/stream.ts'
import type { TcpSettings } from '../../stack/transport/settings.ts'

export interface StackSide {
  readonly runtime: Runtime
  readonly stack: InetStack
  readonly address: string
  readonly address6: string
  /** This side's end of the wire; null if the only link is the loopback. */
  readonly link: Stream | null
  readonly events: readonly StackEvent[]
}

export interface StacksOptions {
  readonly seed?: number
  /** The clock's first value. */
  readonly startUs?: number
  /** Client and server are one stack. */
  readonly isLoopback?: boolean
  readonly arena?: ArenaOptions
  readonly wire?: WireOptions
  /** Options of the module `impair`, for what the client sends and what the server sends. Without it the wire is perfect. */
  readonly impair?: readonly [object, object]
  /** Users' queues that `impair` may name. */
  readonly queues?: readonly AnyDiscipline[]
  /** TCP settings that override the defaults, for the client and the server. */
  readonly tcp?: readonly [Partial<TcpSettings>, Partial<TcpSettings>]
}

/** Not 0, to expose code that treats 0 as "never". */
export const START_US = 1_000_000
const ARENA_BYTES = 32 * 1024 * 1024

export class Stacks extends Lockstep {
  readonly client: StackSide
  readonly server: StackSide
  readonly sides: readonly StackSide[]
  readonly startUs: number

  constructor(options: StacksOptions = {}) {
    super(new Arena({ sizeBytes: ARENA_BYTES, poison: true, ...options.arena }), options.startUs ?? START_US)
    this.startUs = this.clock.now()
    const ends = options.isLoopback === true ? [null] : makeWire(options.wire)
    this.sides = ends.map((end, i) => this.makeSide(end, i, options))
    this.client = this.sides[0]!
    this.server = this.sides.at(-1)!
    // Let the links report their properties before the first connection.
    this.settle()
  }

  private makeSide(
    end: AnyDriver | null,
    i: number,
    { seed = 0, impair, tcp, queues = [] }: StacksOptions,
  ): StackSide {
    const events: StackEvent[] = []
    const salted = seed * 2 + i + 1
    const runtime = this.add(salted, event => events.push(event))
    const stack = new InetStack(runtime, { tcp: tcp?.[i] ?? {} })
    if (end === null) return { runtime, stack, link: null, address: '127.0.0.1', address6: '::1', events }
    const [address, address6] = [`10.77.0.${i + 1}`, `fd77::${i + 1}`]
    const link = Stream.open(runtime, end, { name: 'wire0' })
    for (const queue of queues) registerQueue(link.runtime, queue)
    // Each side impairs what it sends, so that nothing is impaired twice.
    if (impair !== undefined) link.push(impairModule, { direction: 'out', seed: salted, ...impair[i] })
    stack.attachLink(link, { name: 'wire0', addresses: [`${address}/24`, `${address6}/64`] })
    return { runtime, stack, link, address, address6, events }
  }

  /** Milliseconds since the start. */
  get nowMs(): number {
    return (this.clock.now() - this.startUs) / 1_000
  }

  /** Converts milliseconds since the start to an instant. */
  atMs(ms: number): Instant {
    return (this.startUs + ms * 1_000) as Instant
  }

  /** The errors that modules reported. */
  get errors(): string[] {
    return this.sides.flatMap(({ events }) =>
      events.filter(({ level }) => level === 'error').map(({ name, text }) => `${name}: ${text}`),
    )
  }

  /** Advances time until `done` returns true. @throws Error if no pending event is left, or after `limitMs` */
  until(done: () => boolean, limitMs = 60_000): void {
    const end = this.clock.now() + milliseconds(limitMs)
    this.settle()
    while (!done()) if (!this.step(end)) throw new Error('the condition was not met')
  }

  override close(): void {
    for (const { stack } of this.sides) stack.close()
    this.settle()
    super.close()
  }
}

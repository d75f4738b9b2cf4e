/** Measures the links of one stack, also across its restarts on the same clock. */
import type { Runtime } from '../../streams/runtime.ts'
import { Impair, impairListeners } from './impair.ts'
import type { ImpairSide } from './impair-side.ts'
import { UseMeter, type UseReading } from './use-meter.ts'

export interface StreamUse extends UseReading {
  readonly stream: string
  /** True for the packets that the stack receives. */
  readonly isInbound: boolean
  /** A number that the directions in this process have in common if they share one rate now. */
  readonly medium?: number
}

const mediumNumbers = new WeakMap<object, number>()
let media = 0

function mediumOf({ rate: { transmitter } }: ImpairSide): number {
  if (!mediumNumbers.has(transmitter.medium)) mediumNumbers.set(transmitter.medium, ++media)
  return mediumNumbers.get(transmitter.medium)!
}

interface MeteredSide extends Pick<StreamUse, 'stream' | 'isInbound'> {
  readonly meter: UseMeter
  side: ImpairSide
}

export class UseMeters {
  private readonly fromUs: number
  private runtime: Runtime
  private readonly sides = new Map<string, MeteredSide>()

  /** Replaces the stack's earlier meters. @param inUs - time until the measurement begins */
  constructor(runtime: Runtime, inUs: number) {
    this.fromUs = runtime.clock.now() + Math.max(0, inUs)
    this.runtime = runtime
    this.attach(runtime)
  }

  /** Goes on with the stack of a node that has started again. */
  attach(runtime: Runtime): void {
    this.runtime = runtime
    // A link may have lost its rate while its sender was away.
    for (const { meter } of this.sides.values()) meter.close(runtime.clock.now())
    impairListeners.set(runtime, this.addMeters)
    for (const stream of runtime.streams)
      for (const { queue } of stream.instances())
        if (queue.state instanceof Impair) this.addMeters(queue.state)
  }

  /** The directions that have had a rate. */
  read(): StreamUse[] {
    const now = this.runtime.clock.now()
    return [...this.sides.values()]
      .map(({ meter, side, ...place }) => ({
        ...place,
        medium: mediumOf(side),
        ...(side.rate.readMeter(now) ?? meter.read(now)),
      }))
      .filter(({ us }) => us > 0)
  }

  close(): void {
    if (impairListeners.get(this.runtime) === this.addMeters) impairListeners.delete(this.runtime)
    for (const { side, meter } of this.sides.values()) if (side.rate.meter === meter) side.rate.meter = null
  }

  private readonly addMeters = (impair: Impair): void => {
    // Only a lab names the random numbers. Any other instance is a module of the user's, and not the link.
    if (impair.options.randomStream === null) return
    const stream = impair.q.stream.name
    for (const side of [impair.out, impair.in]) {
      const isInbound = side === impair.in
      const key = `${isInbound} ${stream}`
      const meter = this.sides.get(key)?.meter ?? new UseMeter(this.fromUs)
      this.sides.set(key, { stream, isInbound, meter, side })
      if (side.rate.meter !== meter) side.rate.measure(meter, this.runtime.clock.now())
    }
  }
}

/** Runs a scenario: two stacks with programs, a wire with an impairment at each end, and a virtual clock. */
import { Prng } from '../../../stack/base/prng.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { LINK_CSUM, LINK_TSO4, LINK_TSO6 } from '../../../stack/streams/link-info.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { START_US, Stacks } from '../stacks.ts'
import { makeTraceModule, type PacketListener, Trace } from '../trace.ts'
import { SoakEndpoint } from './endpoint.ts'
import { type ConnectionPlan, randomScenario, type Scenario } from './scenario.ts'

/** The result of one run of {@link soak}. */
export interface SoakResult {
  readonly seed: number
  /** Problems found; empty if the run passed. */
  readonly problems: readonly string[]
  /** Trace of the run, which depends only on the seed. */
  readonly trace: string
  readonly packets: number
  readonly bytes: number
  /** Duration in seconds of virtual time. */
  readonly seconds: number
}

/** Virtual time after which a scenario counts as stalled, in ms. */
const LIMIT_MS = 4 * 60 * 60_000
const FIRST_PORT = 7_000
const ARENA_BYTES = 24 * 1024 * 1024
/** Distance between test data offsets, so that each direction of each connection sends different data. */
const SEED_STRIDE = 1_000_003

/** Times in ms at which TCP's clocks of microseconds, of initial sequence numbers and of milliseconds wrap. */
const WRAPS_MS = [2 ** 31 / 1_000, 2 ** 32 / 1_000, 2 ** 33 / 1_000, 2 ** 31, 2 ** 32]

/** Returns the clock's first value in µs, up to two seconds before a wrap. */
function randomStartUs(seed: number): number {
  const random = new Prng(seed ^ 0xc10c)
  return (Math.floor(WRAPS_MS[random.below(WRAPS_MS.length)]!) - random.below(2_000)) * 1_000
}

class Soak {
  readonly scenario: Scenario
  readonly stacks: Stacks
  readonly trace = new Trace()
  readonly problems: string[] = []
  readonly endpoints: SoakEndpoint[] = []
  private readonly random: Prng
  private listeners: TcpListener[] = []
  private readonly expected: number

  constructor(scenario: Scenario) {
    this.scenario = scenario
    this.random = new Prng(scenario.seed ^ 0x5eed)
    const { seed, mtu, impair, tcp } = scenario
    const capabilities = scenario.offload ? LINK_CSUM | LINK_TSO4 | LINK_TSO6 : 0
    this.stacks = new Stacks({
      seed,
      startUs: randomStartUs(seed),
      wire: { mtu, capabilities },
      impair,
      tcp,
      arena: { sizeBytes: ARENA_BYTES },
    })
    this.stacks.client.link!.push(makeTraceModule(this.trace))
    this.expected = 2 * scenario.connections.length
    scenario.connections.forEach((plan, i) => {
      this.begin(plan, i)
    })
    if (scenario.cut !== null) this.planCut(scenario.cut)
  }

  // ---- what happens

  private begin(plan: ConnectionPlan, index: number): void {
    const { client, server } = this.stacks
    const port = FIRST_PORT + index
    const offsets = [2 * index * SEED_STRIDE, (2 * index + 1) * SEED_STRIDE] as const
    const listener = TcpListener.open(server.runtime, { port, settings: plan.server.settings })
    this.listeners.push(listener)
    listener.onConnection = () => {
      for (let c = listener.accept(); c !== null; c = listener.accept())
        this.addEndpoint(`server ${index}`, server.runtime, c, plan, [offsets[1], offsets[0]])
    }
    this.at(plan.beginsMs, () => {
      const address = plan.family === 4 ? server.address : server.address6
      const connection = TcpConnection.connect(client.runtime, {
        address,
        port,
        settings: plan.client.settings,
      })
      this.addEndpoint(`client ${index}`, client.runtime, connection, plan, offsets)
    })
  }

  private addEndpoint(
    name: string,
    runtime: Runtime,
    connection: TcpConnection,
    plan: ConnectionPlan,
    offsets: readonly [number, number],
  ): void {
    const isClient = runtime === this.stacks.client.runtime
    const [own, other] = isClient ? [plan.client, plan.server] : [plan.server, plan.client]
    this.endpoints.push(new SoakEndpoint(name, runtime, connection, own, other.bytes, offsets, this.random))
  }

  private planCut({ atMs, forMs }: { atMs: number; forMs: number }): void {
    const cut = (partition: boolean): void => {
      for (const { link } of this.stacks.sides) {
        const impair = link!.find('impair')
        impair.info.configure?.(impair, { direction: 'out', partition })
      }
    }
    this.at(atMs, () => cut(true))
    this.at(atMs + forMs, () => cut(false))
  }

  private at(ms: number, action: () => void): void {
    this.stacks.client.runtime.timers.arm(new Timer(action), this.stacks.atMs(ms))
  }

  // ---- time

  private get isDone(): boolean {
    return this.endpoints.length >= this.expected && this.endpoints.every(({ stage }) => stage !== 'working')
  }

  run(): void {
    const { stacks } = this
    stacks.settle()
    while (!this.isDone) {
      if (stacks.nowMs > LIMIT_MS) {
        this.problems.push(`stalled: not done after ${LIMIT_MS / 3_600_000} virtual hours`)
        break
      }
      if (!stacks.step()) {
        this.problems.push('stalled: nothing is going to happen any more')
        break
      }
    }
    for (const party of this.endpoints)
      if (party.stage !== 'closed' || this.problems.length > 0) this.problems.push(party.describe())
    this.drain()
  }

  /** Lets TCP finish its connections after the programs are done. All must be gone after TIME-WAIT. */
  private drain(): void {
    for (const listener of this.listeners) listener.close()
    const end = this.stacks.clock.now() + LIMIT_MS * 1_000
    while (this.connectionsLeft() > 0 && this.stacks.step(end));
    if (this.connectionsLeft() > 0) this.problems.push(`${this.connectionsLeft()} connections never end`)
  }

  private connectionsLeft(): number {
    return this.stacks.sides.reduce((sum, { stack }) => {
      const { states } = stack.describe()['tcp'] as { states: Readonly<Record<string, number>> }
      return sum + Object.values(states).reduce((a, b) => a + b, 0)
    }, 0)
  }

  finish(): void {
    try {
      this.stacks.finish()
    } catch (error) {
      this.problems.push((error as Error).message)
    }
  }
}

/** Returns the command that replays a run, for messages. */
export const replayHint = (seed: number): string => `again: putnext sim run tcp --seeds ${seed} --packets`

/**
 * Runs the scenario of a seed to its end.
 * @param listener - called with every packet at the client's end of the wire
 */
export function soak(
  seed: number,
  scenario: Scenario = randomScenario(seed),
  listener: PacketListener | null = null,
): SoakResult {
  const run = new Soak(scenario)
  const shiftUs = START_US - run.stacks.startUs
  run.trace.listener = listener && ((us, isRead, packet) => listener(us + shiftUs, isRead, packet))
  try {
    run.run()
    run.finish()
  } catch (error) {
    run.problems.push(`${(error as Error).name}: ${(error as Error).message}`)
  }
  return {
    seed,
    problems: [...run.stacks.errors, ...run.problems],
    trace: run.trace.text,
    packets: run.trace.packets,
    bytes: scenario.connections.reduce((sum, { client, server }) => sum + client.bytes + server.bytes, 0),
    seconds: run.stacks.nowMs / 1_000,
  }
}

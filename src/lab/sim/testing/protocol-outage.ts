/** Judges a protocol after an outage by what it did before: it sends again, and its routes come back. */
import { type Duration, seconds } from '../../../stack/base/time.ts'
import { ModuleMistake } from '../../../stack/checks/testing/compliance-error.ts'
import { OUTAGES, type OutageKind } from './outage.ts'
import { ProtocolBench } from './protocol-bench.ts'

/** Longest interval of a protocol that counts as sending regularly. RIP's is 30 s. */
const INTERVAL = seconds(60)
/** Length of an outage, which outlasts the usual dead intervals. */
const OUTAGE = seconds(300)
/** Time that a protocol may take to recover, with any backoff and hold-down. */
const RECOVERY_MINUTES = 10
/** Time after OUTAGE in which a route must expire. RIP needs three minutes, and a router advertisement 30. */
const ROUTE_LIFETIME_MINUTES = 30

interface SteadyState {
  /** The families in which the nodes send regularly. */
  readonly families: readonly (4 | 6)[]
  readonly routes: readonly string[]
}

/** Waits until the nodes have sent in all of these families. @returns those in which they were silent for all that time */
function silentFamilies(
  bench: ProtocolBench,
  families: readonly (4 | 6)[],
  delay = INTERVAL,
): (4 | 6)[] | null {
  const before = { ...bench.packets }
  const silent = (): (4 | 6)[] => families.filter(family => bench.packets[family] === before[family])
  const hasWaited = bench.pair.wait(delay, () => silent().length === 0)
  return hasWaited || silent().length === 0 ? silent() : null
}

function expectRoutesInstalled(bench: ProtocolBench): void {
  const waiting = bench.pair.nodes
    .flatMap(({ runtime }) => runtime.deviations.read().deviations)
    .find(({ place }) => place === `${bench.protocol.name}.addRoute`)
  if (waiting !== undefined)
    throw new ModuleMistake(`a route is ${waiting.text}; ${waiting.remedy}`, {
      place: bench.locationOf('addRoute'),
    })
}

/** Lets the protocol converge. What it still sends after that, it sends regularly. */
export function steadyState(bench: ProtocolBench): SteadyState {
  bench.echo([100])
  const early = { ...bench.packets }
  bench.pair.wait(INTERVAL)
  expectRoutesInstalled(bench)
  const used = ([4, 6] as const).filter(family => bench.packets[family] > early[family])
  const silent = silentFamilies(bench, used) ?? used
  return { families: used.filter(family => !silent.includes(family)), routes: bench.routes() }
}

/** @param cause - what the protocol has been through */
export function expectRecovery(bench: ProtocolBench, { families, routes }: SteadyState, cause: string): void {
  const { pair } = bench
  const recovery = seconds(60 * RECOVERY_MINUTES)
  const missing = (): string[] => {
    const present = bench.routes()
    return routes.filter(route => !present.includes(route))
  }
  pair.activity = `it recovered from ${cause}`
  // A packet that `linksChanged` sends does not show that the timers run.
  pair.wait(seconds(10))
  const [family] = silentFamilies(bench, families, recovery) ?? []
  if (family !== undefined && !endsByItself(bench, family))
    throw new ModuleMistake(
      `it sent over IPv${family} regularly, but sends nothing in the ${RECOVERY_MINUTES} minutes after ${cause}. ` +
        'Set its timer again on every path, also when "send" returns false, the link is down or the peer is silent',
      { place: bench.locationOf('send') },
    )
  if (pair.wait(recovery, () => missing().length === 0))
    throw new ModuleMistake(
      `${missing()[0]} does not come back in the ${RECOVERY_MINUTES} minutes after ${cause}. ` +
        'When a neighbour or a route expires, forget it wholly, so that the next announcement calls addRoute again',
      { place: bench.locationOf('addRoute') },
    )
  bench.echo([100])
}

/** Whether the protocol falls silent also on a link that never fails, such as after a fixed number of packets. */
function endsByItself({ protocol, ends, pair }: ProtocolBench, family: 4 | 6): boolean {
  const other = new ProtocolBench(protocol, ends)
  other.pair.wait((pair.time.clock.now() - other.pair.time.clock.now()) as Duration)
  return silentFamilies(other, [family])?.length !== 0
}

/** Only a protocol that sends regularly can tell that its neighbour is silent. */
function expectRoutesExpire(bench: ProtocolBench, { families }: SteadyState): void {
  if (families.length === 0 || bench.routes().length === 0) return
  // A route that the protocol adds without any neighbour comes from its options.
  const isolated = new ProtocolBench(bench.protocol, bench.ends, true)
  isolated.pair.wait(INTERVAL)
  const configured = isolated.routes()
  const learnt = (): string[] => bench.routes().filter(route => !configured.includes(route))
  const { clock } = bench.pair.time
  const start = clock.now()
  bench.pair.wait(seconds(60 * ROUTE_LIFETIME_MINUTES), () => learnt().length === 0)
  // Fast timers end the wait early, and go with short lifetimes.
  const minutes = Math.floor((clock.now() - start) / seconds(60))
  if (learnt().length > 0 && minutes >= RECOVERY_MINUTES)
    throw new ModuleMistake(
      `${learnt()[0]} is still there after its neighbour has been silent for over ${minutes} minutes. ` +
        'Give each route a lifetime, and call removeRoute when that ends',
      { place: bench.locationOf('addRoute') },
    )
}

export function survivesOutage(bench: ProtocolBench, kind: OutageKind): void {
  const { pair } = bench
  const before = steadyState(bench)
  pair.activity = `its link had ${OUTAGES[kind]}`
  pair.breaker.set(kind)
  pair.wait(OUTAGE)
  if (kind === 'silent') expectRoutesExpire(bench, before)
  pair.breaker.set(null)
  expectRecovery(bench, before, OUTAGES[kind])
}

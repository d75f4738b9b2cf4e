/** Counts the things on which each fault of one run acts. It reads existing counters at each event, not at each packet. */
import type { ImpairSide } from '../../stack/module/impair/impair-side.ts'
import type { FaultState } from '../file/events/differences.ts'
import { groupOf } from '../file/events/partition.ts'
import { impairOf } from '../file/impairments.ts'
import { impairsOn } from '../inproc/in-flight.ts'
import type { DiskSettings } from '../sim/disk.ts'
import type { Simulation } from '../sim/lab.ts'
import type { LabEvent, LabLink } from '../topology/topology.ts'
import type { Site } from './site.ts'

/** Most effects that a run keeps apart by their targets. */
const EFFECTS_MAX = 256

/**
 * The effect of one fault in one run. A fault has acted if its `count` is not zero. Each kind counts these things:
 *
 * - `partition`, `cut`: dropped packets, including those in flight and queries to the name server.
 * - `loss`, `duplicate`, `reorder`, `corrupt`: affected packets. Each of these keys of `impair` or `link` is a fault of
 *   its own.
 * - Any other `impair` or `link`, and a random `impair`: packets that entered the link in an impaired direction.
 * - `crash`: hosts that were running, even if idle. A `restart()` of a running host counts as a crash.
 * - `power-off`, and the events `rot` and `restore`: hosts that had power, even if their program had crashed.
 * - `pause`: pauses in which a packet, a timer or a call of `run` had to wait.
 * - `clock`: faults during which the host was running while time passed, or read the time of day.
 * - The event `disk`: operations that failed or stalled. With `full=yes`, any operation counts.
 * - `data-loss`: files that a program had changed or opened for writing before a power-off. It is never idle.
 * - `workTime`: operations of background work or PostgreSQL that took time, and synchronous changes to files.
 *
 * Repairs, planned stops and workloads are not faults. Neither is an impairment such as `loss: '0%'`.
 *
 * A test warns of up to 12 faults that acted in no seed. It identifies a fault by the line of its call, and its hosts:
 *
 * - If one call has the same hosts in every seed, as in a loop over all hosts, the fault must act on each host or link.
 *   Repeated faults of one call on the same hosts count as one.
 * - If a call's hosts or kinds vary with the seed, it is enough that one of its faults acts.
 * - For `sim.faults`, each kind in `kinds` must act. With the default kinds, one fault must act. If it injected faults
 *   of the network, one of those must act too.
 */
export interface SimFaultEffect {
  /** The kind of fault, such as `partition`, `loss`, `crash` or `data-loss`. */
  readonly kind: string
  /** The hosts or the link, such as `a--b from=a`. Empty for options, random faults, and after a run's first 256. */
  readonly target: string
  /** The fault's origin: a call such as `sim.cut`, the random faults of `sim.faults`, or an option of `simulate`. */
  readonly by: 'call' | 'random' | 'option'
  /** The file, line and column of the call, or of `simulate` for an option. It is empty if the stack lacks them. */
  readonly place: string
  /** Number of times that the fault was injected. For `data-loss`, these are the power-offs of programs. */
  readonly times: number
  /** Number of things on which the fault acted, such as packets or files. */
  readonly count: number
  /** Number of files with unsynced changes at a power-off. Only `data-loss` has it. */
  readonly atRisk?: number
  /** Number of files and folders that a power-off changed. Only `data-loss` has it. */
  readonly damaged?: number
}

export type FaultOrigin = Pick<SimFaultEffect, 'by' | 'place'>
type Tally = SimFaultEffect & { times: number; count: number }
type PacketCounters = ImpairSide['counters']
type LinkEnd = LabLink['ends'][number]

/** Follows one fault while it is in force. */
interface FaultMeter {
  readonly kind: string
  /** Returns the number of things on which the fault has acted so far. */
  read(): number
  isInForce(state: FaultState): boolean
}

interface MeteredRun {
  readonly stage: Simulation
  readonly site: Site
  isRunning(host: string): boolean
  /** Returns true if a crash of the host now would end a program, or has just done so inside a call for files. */
  canCrash(host: string): boolean
}

/** The impairments that spare some packets, each with its kind and its counter. */
const SELECTIVE_KEYS: Readonly<Record<string, readonly [kind: string, counter: keyof PacketCounters]>> = {
  loss: ['loss', 'lost'],
  gemodel: ['loss', 'lost'],
  duplicate: ['duplicate', 'duplicated'],
  reorder: ['reorder', 'reordered'],
  corrupt: ['corrupt', 'corrupted'],
  partition: ['cut', 'partitioned'],
}

/** An impairment such as `loss: '0%'` is a repair. */
const activeKeys = (values: object): string[] =>
  Object.entries(values)
    .filter(([key]) => !['from', 'keep', 'mtu', 'modules'].includes(key))
    .filter(([, value]) => !/^(|false|no|off)$/.test(`${value}`) && Number.parseFloat(`${value}`) !== 0)
    .map(([key]) => key)

const once = (kind: string, hasActed: boolean): FaultMeter[] => [
  { kind, read: () => Number(hasActed), isInForce: () => false },
]

/** Sums a counter from now on. A host that starts again has new counters, so the old ones are kept. */
function packetReader(
  { lab }: Simulation,
  senders: () => readonly LinkEnd[],
  counter: keyof PacketCounters,
): () => number {
  const current = (): PacketCounters[] =>
    senders().flatMap(end => {
      const link = lab.isRunning(end.node) ? lab.node(end.node).links.get(end.interface) : undefined
      return (link && impairsOn(link.stream)[0]?.out.counters) ?? []
    })
  const starts = new Map(current().map(counters => [counters, counters[counter]]))
  return () => {
    for (const counters of current()) if (!starts.has(counters)) starts.set(counters, 0)
    let sum = 0
    for (const [counters, start] of starts) sum += counters[counter] - start
    return sum
  }
}

/** Each selective key has its own meter: a delay must not hide that a loss never struck. */
function impairMeters(
  stage: Simulation,
  keys: readonly string[],
  senders: () => readonly LinkEnd[],
  hasValue: (key: string) => boolean,
  isCombined = false,
): FaultMeter[] {
  const selective = isCombined ? [] : keys.filter(key => Object.hasOwn(SELECTIVE_KEYS, key))
  if (keys.length > 0 && selective.length === 0)
    return [
      { kind: 'impair', read: packetReader(stage, senders, 'packets'), isInForce: () => keys.some(hasValue) },
    ]
  return selective.map(key => {
    const [kind, counter] = SELECTIVE_KEYS[key]!
    return { kind, read: packetReader(stage, senders, counter), isInForce: () => hasValue(key) }
  })
}

function linkMeters(stage: Simulation, event: LabEvent, { by }: FaultOrigin): FaultMeter[] {
  const { action, targets, options } = event
  const [name, from] = [targets[0]!, options['from']]
  const ends = stage.lab.impairment(name).ends.filter(({ node }) => node === (from ?? node))
  if (action === 'cut') {
    const isInForce = ({ cuts }: FaultState): boolean =>
      cuts.some(cut => cut.link === name && ends.some(({ node }) => node === (cut.from ?? node)))
    return [{ kind: 'cut', read: packetReader(stage, () => ends, 'partitioned'), isInForce }]
  }
  const hasValue = (key: string): boolean =>
    ends.some(
      ({ node }) => Reflect.get(impairOf(stage.lab.impairment(name), node) ?? {}, key) === options[key],
    )
  return impairMeters(stage, activeKeys(options), () => ends, hasValue, by === 'random')
}

function partitionMeter({ stage, site }: MeteredRun, targets: readonly string[]): FaultMeter {
  const groups = targets.map(group => group.split(','))
  // A partition also holds for the hosts that start later.
  const senders = (): LinkEnd[] =>
    stage.topology.links.flatMap(({ ends }) =>
      groupOf(groups, ends[0]!.node) === groupOf(groups, ends[1]!.node) ? [] : ends,
    )
  const packets = packetReader(stage, senders, 'partitioned')
  const queriesBefore = site.lostQueries
  return {
    kind: 'partition',
    read: () => packets() + site.lostQueries - queriesBefore,
    isInForce: ({ partition }) => partition?.join(' ') === targets.join(' '),
  }
}

function pauseMeter({ world }: Simulation, host: string): FaultMeter {
  const machine = world.machine(host)
  let hasHeldWork = false
  return {
    kind: 'pause',
    read: () => Number((hasHeldWork ||= machine.hasHeldWork)),
    isInForce: () => machine.isPaused,
  }
}

/** A program that never reads the wrong clock has been tested too, provided that it ran. */
function clockMeters(
  run: MeteredRun,
  host: string,
  { wall = '0s', speed = '1' }: LabEvent['options'],
): FaultMeter[] {
  if (Number.parseFloat(wall) === 0 && Number(speed) === 1) return []
  const { world } = run.stage
  const machine = world.machine(host)
  const poll = () => ({ ms: world.nowMs, reads: machine.wallReads, isUp: run.isRunning(host) })
  let [last, hasRun] = [poll(), false]
  const read = (): number => {
    const now = poll()
    hasRun ||= (last.isUp || now.isUp) && (now.ms > last.ms || now.reads > last.reads)
    last = now
    return Number(hasRun)
  }
  let error: string | undefined
  const currentError = (): string => `${machine.wallErrorMs} ${machine.clockSpeed}`
  return [{ kind: 'clock', read, isInForce: () => (error ??= currentError()) === currentError() }]
}

function diskMeters({ world }: Simulation, host: string, options: LabEvent['options']): FaultMeter[] {
  if (activeKeys(options).length === 0) return []
  const { disk } = world.machine(host)
  const total = (): number => ('full' in options ? disk.operations : disk.faults)
  const start = total()
  let set: DiskSettings | undefined
  const isInForce = (): boolean => {
    set ??= { ...disk.settings }
    return set.fault === disk.settings.fault && set.sizeBytes === disk.settings.sizeBytes
  }
  return [{ kind: 'disk', read: () => total() - start, isInForce }]
}

/** Returns no meter for a repair, a planned stop or a workload. */
function createMeters(run: MeteredRun, event: LabEvent, origin: FaultOrigin): FaultMeter[] {
  const { stage } = run
  const { action, targets, options } = event
  const host = targets[0]!
  switch (action as string) {
    case 'partition':
      return [partitionMeter(run, targets)]
    case 'cut':
    case 'impair':
      return linkMeters(stage, event, origin)
    case 'kill':
      return once('crash', run.canCrash(host))
    case 'restart':
      return run.isRunning(host) ? once('crash', true) : []
    // After a crash, the host's stack and its unsynced files are still there.
    case 'power-off':
    case 'restore':
    case 'rot':
      return once(action, stage.lab.isRunning(host))
    case 'pause':
      return [pauseMeter(stage, host)]
    case 'clock':
      return clockMeters(run, host, options)
    case 'disk':
      return diskMeters(stage, host, options)
    default:
      return []
  }
}

export class FaultEffects {
  private readonly run: MeteredRun
  private readonly tallies = new Map<string, Tally>()
  /** The faults in force, each with its last reading. */
  private readonly open = new Map<string, { tally: Tally; meter: FaultMeter; count: number }>()

  /** @param link - the option of that name @param location - the place of the call of `simulate` */
  constructor(run: MeteredRun, link: object, location: string) {
    this.run = run
    const { stage } = run
    const senders = (): LinkEnd[] => stage.topology.links.flatMap(({ ends }) => ends)
    for (const meter of impairMeters(stage, activeKeys(link), senders, () => true))
      this.follow(meter, { by: 'option', place: location }, '')
  }

  /** Lists a fault before it is injected, since it may never be. */
  tallyOf(kind: string, { by, place }: FaultOrigin, wanted = ''): Tally {
    const keyOf = (target: string): string => `${place} ${by} ${kind} ${target}`
    const isTracked = by === 'call' && (this.tallies.size < EFFECTS_MAX || this.tallies.has(keyOf(wanted)))
    const target = isTracked ? wanted : ''
    if (!this.tallies.has(keyOf(target)))
      this.tallies.set(keyOf(target), { kind, target, by, place, times: 0, count: 0 })
    return this.tallies.get(keyOf(target))!
  }

  /** Plays an event, which may end faults and may be one. @param origin - undefined for the end of a fault */
  async during(event: LabEvent, origin: FaultOrigin | undefined, play: () => Promise<void>): Promise<void> {
    this.update()
    // The meters start first, because a cut drops the packets in flight.
    const meters = origin ? createMeters(this.run, event, origin) : []
    await play()
    const { from } = event.options
    const target = [...event.targets, ...(from ? [`from=${from}`] : [])].join(' ')
    for (const meter of meters) this.follow(meter, origin!, target)
    this.update()
  }

  private follow(meter: FaultMeter, origin: FaultOrigin, target: string): void {
    const tally = this.tallyOf(meter.kind, origin, target)
    tally.times++
    this.open.set(`${origin.place} ${origin.by} ${meter.kind} ${target}`, { tally, meter, count: 0 })
  }

  private update(): void {
    if (this.open.size === 0) return
    const state = this.run.stage.faultState()
    for (const [key, fault] of this.open) {
      const count = fault.meter.read()
      fault.tally.count += count - fault.count
      fault.count = count
      if (!fault.meter.isInForce(state)) this.open.delete(key)
    }
  }

  list(): SimFaultEffect[] {
    this.update()
    return [...this.tallies.values()].map(tally => ({ ...tally }))
  }
}

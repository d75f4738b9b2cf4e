/** Draws faults by the seed, and plays them. */
import type * as v from 'valibot'
import { Prng } from '../../stack/base/prng.ts'
import { chance, FAULT_KINDS, logUniform, pick } from '../sim/fault-kinds.ts'
import { type LabEvent, nodeOf } from '../topology/topology.ts'
import { NETWORK_FAULTS, type randomFaultsSchema, refuse } from './options.ts'
import type { SeedRun } from './run.ts'
import { callerLocation } from './runner/caller-location.ts'

const FAULTS_MAX = 4_096

type FaultPlan = v.InferOutput<typeof randomFaultsSchema>

/** Faults of one link or one host never overlap, nor do partitions, so that each can be left out by itself. */
function randomFaults(
  { stage: { topology, world }, randomFaults: drawn }: SeedRun,
  plan: FaultPlan,
): LabEvent[] {
  const { for: ms, every = ms / 10, kinds, hosts = topology.nodes.map(({ name }) => name) } = plan
  const random = new Prng(world.seed * FAULTS_MAX + drawn.length)
  const nodes = hosts.map(name => nodeOf(topology, name))
  const links = topology.links.filter(({ ends }) => ends.some(({ node }) => hosts.includes(node)))
  if (nodes.length === 0) refuse('faults: start a host first')
  if (links.length === 0 && kinds.some(kind => NETWORK_FAULTS.includes(kind)))
    refuse("faults: start two hosts or more first, or use only kinds: ['crash', 'power-off', 'pause']")
  if (ms / every > FAULTS_MAX)
    refuse(`faults: a run has at most ${FAULTS_MAX} random faults: make "every" longer`)
  const times = Array.from({ length: Math.ceil(ms / every) }, () => Math.floor(random.unit() * ms))
  const busyUntil = new Map<string, number>()
  times.sort((a, b) => a - b)
  return times.flatMap(at => {
    const kind = pick(random, kinds).replace('crash', 'kill')
    const generate = FAULT_KINDS[kind === 'cut' && chance(random, 0.5) ? 'cut one way' : kind]!
    const fault = generate(random, { ...topology, nodes, links })
    const forMs = Math.min(ms - at, logUniform(random, every / 20, every * 4))
    const subject = kind === 'partition' ? '' : fault.targets[0]!
    if (at <= (busyUntil.get(subject) ?? -1)) return []
    busyUntil.set(subject, at + forMs)
    const options = { ...fault.options, ...(kind === 'impair' && { keep: 'yes' }) }
    return { ...fault, options, atMs: Math.ceil(world.nowMs) + at, forMs }
  })
}

/** Moves every second crash or power-off into a call that changes files, if one comes. The fault's end stays. */
async function aimAtCrashPoint(
  { stage: { world }, crashPoints, workUs }: SeedRun,
  fault: LabEvent,
  number: number,
): Promise<LabEvent> {
  if (!['kill', 'power-off'].includes(fault.action)) return fault
  const host = fault.targets[0]!
  if (workUs === 0 && !crashPoints.writers.has(host)) return fault
  const random = new Prng(~(world.seed * FAULTS_MAX + number))
  if (chance(random, 0.5)) return fault
  // A host that changes no file is still down for a while.
  const endKind = fault.action === 'kill' ? 'crash' : 'power-off'
  await crashPoints.wait(host, endKind, random, world.delay(Math.floor(fault.forMs! * 0.75)))
  const atMs = Math.floor(world.nowMs)
  return { ...fault, atMs, forMs: Math.max(0, fault.atMs + fault.forMs! - Math.ceil(world.nowMs)) }
}

/** @param only - numbers of the run's faults that are played, from 1; all by default */
export async function playFaults(run: SeedRun, plan: FaultPlan, only?: readonly number[]): Promise<void> {
  const { world } = run.stage
  const faults = randomFaults(run, plan)
  const origin = { by: 'random', place: callerLocation() } as const
  for (const kind of plan.kinds) run.effects.tallyOf(kind, origin)
  const played = faults.map(async fault => {
    const number = run.randomFaults.push(fault)
    if (only?.includes(number) === false) return
    await world.delay(fault.atMs - world.nowMs)
    const actual = await aimAtCrashPoint(run, fault, number)
    run.randomFaults[number - 1] = actual
    await run.play(actual, origin)
    await run.undoLater(actual)
  })
  await Promise.all([...played, world.delay(plan.for)])
  await Promise.all([...run.programs.values()].map(({ loaded }) => loaded))
}

/**
 * Decides, from the state in the store, which node runs which task, and what happens to the tasks of nodes that are
 * gone.
 */
import { counted } from '../../../../stack/base/text/quantities.ts'
import { mayRun } from './access.ts'
import { hasJobEnded, taskPlaced } from './job.ts'
import { type Job, type Order, type ResourceOffer, type TaskHistory, TaskState } from './jobs-types.ts'
import { ENDED_JOBS_MAX } from './limits.ts'
import { isHealthy } from './offer-health.ts'
import { afterLoss, isAvoided, type JobHistory, lacksFiles } from './restarts.ts'

/** A live member. */
export interface LiveMember {
  readonly name: string
  readonly incarnation: bigint
}

export interface PlanInput {
  /** Jobs by number. */
  readonly jobs: ReadonlyMap<number, Job>
  readonly histories: ReadonlyMap<number, readonly TaskHistory[]>
  /** Offers by member name. */
  readonly offers: ReadonlyMap<string, ResourceOffer>
  readonly members: readonly LiveMember[]
  /** Store revision of this state: larger than all start numbers. */
  readonly revision: bigint
}

export interface JobChange {
  readonly id: number
  /** The job's new state; null deletes the job. */
  readonly job: Job | null
  /** The new pasts of its tasks, if they change. */
  readonly histories?: readonly TaskHistory[]
  /** Members that must be gone for this change to apply. */
  readonly departed: readonly LiveMember[]
}

interface MemberCapacity extends LiveMember {
  readonly offer: ResourceOffer
  cpus: number
  memory: number
}

export function plan({ jobs, histories, offers, members, revision }: PlanInput, nowMs: number): JobChange[] {
  const changes = new Map<number, JobChange>()
  const present = new Set(members.map(({ incarnation }) => incarnation))
  const capacities = new Map<bigint, MemberCapacity>()
  for (const { name, incarnation } of members) {
    const offer = offers.get(name)
    if (offer?.incarnation !== incarnation) continue
    capacities.set(incarnation, { name, incarnation, offer, cpus: offer.cpus, memory: offer.memory })
  }
  const open: [id: number, history: JobHistory][] = []
  for (const [id, known] of [...jobs].sort(([a], [b]) => a - b)) {
    if (hasJobEnded(known)) continue
    const { history, departed } = withoutLost(
      { job: known, histories: histories.get(id) ?? [] },
      present,
      nowMs,
    )
    const { job } = history
    if (departed.length > 0) changes.set(id, { id, ...history, departed })
    if (hasJobEnded(job)) continue
    open.push([id, history])
    for (const { state, incarnation } of job.tasks)
      if (state === TaskState.RUNNING) reserve(capacities.get(incarnation), job.order)
  }
  for (const [id, history] of open) {
    const { job } = history
    if (job.cancelled !== '' || !job.tasks.some(({ state }) => state === TaskState.WAITING)) continue
    if (lacksFiles(history.histories)) continue
    const placed = schedule(history, [...capacities.values()], revision, nowMs)
    if (placed !== null) changes.set(id, { departed: [], ...changes.get(id), id, job: placed })
    // Stop here, so that later jobs cannot starve a large one. But skip a job that this cluster can never run.
    else if (unschedulableReason(job.order, job.submitter, capacities.values()) === null) break
  }
  const ended = [...jobs].filter(([, job]) => hasJobEnded(job)).sort(([, a], [, b]) => a.endedMs - b.endedMs)
  for (const [id] of ended.slice(0, Math.max(0, ended.length - ENDED_JOBS_MAX)))
    changes.set(id, { id, job: null, departed: [] })
  return [...changes.values()]
}

function withoutLost(
  known: JobHistory,
  present: ReadonlySet<bigint>,
  nowMs: number,
): { history: JobHistory; departed: LiveMember[] } {
  const departed: LiveMember[] = []
  let history = known
  for (const [index, { state, node, incarnation }] of known.job.tasks.entries()) {
    if (state !== TaskState.RUNNING || present.has(incarnation)) continue
    departed.push({ name: node, incarnation })
    history = afterLoss(history, index, nowMs)
  }
  return { history, departed }
}

function reserve(capacity: MemberCapacity | undefined, { cpus, memory }: Order): void {
  if (capacity === undefined) return
  capacity.cpus -= cpus
  capacity.memory -= memory
}

const fits = ({ cpus, memory }: { readonly cpus: number; readonly memory: number }, order: Order): boolean =>
  cpus >= order.cpus && memory >= order.memory

/** Assigns all of a job's waiting tasks, each to a different node; null if not all of them fit. */
function schedule(
  { job, histories }: JobHistory,
  capacities: readonly MemberCapacity[],
  number: bigint,
  nowMs: number,
): Job | null {
  const { order, submitter, tasks } = job
  const busy = new Set(
    tasks.filter(({ state }) => state === TaskState.RUNNING).map(({ incarnation }) => incarnation),
  )
  const waiting = [...tasks.keys()].filter(index => tasks[index]!.state === TaskState.WAITING)
  const eligible = capacities.filter(
    ({ incarnation, offer }) =>
      !busy.has(incarnation) && fits(offer, order) && mayRun(offer.submitters, submitter),
  )
  // A node that fails a task is always free, so wait for the others, unless they are too few.
  const trusted = eligible.filter(({ name }) => !isAvoided(histories, name))
  const free = (trusted.length >= waiting.length ? trusted : eligible).filter(capacity =>
    fits(capacity, order),
  )
  if (free.length < waiting.length) return null
  free.sort((a, b) => b.cpus - a.cpus || (a.name < b.name ? -1 : 1))
  let placed = job
  for (const index of waiting) {
    // Prefer a node other than the one where the task last failed.
    const other = free.findIndex(({ name }) => name !== tasks[index]!.node)
    const [capacity] = free.splice(Math.max(0, other), 1)
    reserve(capacity, order)
    placed = taskPlaced(placed, index, capacity!, number, nowMs)
  }
  return placed
}

const MIB = 1_048_576

/** @returns why these nodes cannot run a job even when they have nothing else to do; null if they can */
export function unschedulableReason(
  order: Order,
  submitter: string,
  capacities: Iterable<{ readonly offer: ResourceOffer }>,
): string | null {
  const all = [...capacities].filter(({ offer }) => isHealthy(offer))
  const allowed = all.filter(({ offer }) => mayRun(offer.submitters, submitter))
  const large = allowed.filter(({ offer }) => fits(offer, order))
  if (large.length >= order.nodes) return null
  if (all.length < order.nodes) return `it needs ${counted(order.nodes, 'node')}, and ${all.length} take jobs`
  if (allowed.length < order.nodes)
    return `it needs ${counted(order.nodes, 'node')}, and ${allowed.length} take jobs from ${submitter}`
  const memory =
    order.memory === 0 ? '' : ` and ${Math.ceil(order.memory / MIB)} MiB of memory (services.jobs.memory)`
  return `it needs ${counted(order.nodes, 'node')} with ${counted(order.cpus, 'CPU')}${memory}, and there are ${large.length}`
}

/**
 * The pure core of an upgrade: from its record and the nodes' reports it decides the next record. The caller makes that
 * durable before it acts on it. The core itself only remembers how long it has seen each node in its condition, so a
 * centre that takes over watches the current batch again, and never counts time in which no centre looked.
 * A shorter `--timeout` also shortens the time for which health checks may fail, and a later report must confirm them.
 */
import { counted } from '../../../../stack/base/text/quantities.ts'
import { chooseBatch, criticalRolesOf, isCritical } from './batches.ts'
import { BASELINE_CALLS_MIN, ERRORS_MIN, judgeRates, type RateSample } from './error-rates.ts'
import { MemoryTrend } from './memory-trend.ts'
import {
  hasResponded,
  isWorking,
  memberFault,
  NO_OBSERVATIONS,
  quorumShortfall,
  type StoreObservations,
} from './quorum.ts'
import { BusyNodes, idlePartOf } from './traffic.ts'
import {
  type NodeBaseline,
  namesIn,
  namesText,
  type PackageUser,
  type PackageUsers,
  runs,
  sumOf,
  type Upgrade,
  type UpgradeBatch,
  type UpgradeProbeCounts,
  WARM_UP_MS,
} from './upgrade.ts'

/** Longest wait for a new report from a chosen node, in ms. A node that was switched off may still count as present. */
const ROLL_CALL_MS = 5_000
/** Time that nodes get to find a new centre before it counts them as silent, or ends an upgrade without them, in ms. */
const RECONNECT_MS = 30_000
/** A chosen node is listened to for as long as the watch, within these bounds, to see if it is busy, in ms. */
const [LISTEN_MS_MIN, LISTEN_MS_MAX] = [10_000, 30_000]
/** A batch with too few calls for a verdict is watched this many times longer. */
const INCONCLUSIVE_FACTOR = 3
/** Share of the upgraded nodes that may vanish in the last stage, at least one: in a large fleet some always do. */
const LOST_SHARE = 0.02
const POWERING_MAX = 16
/** Shortest watch of a store's member, in ms. A fault that shows only after all members have it ends the store. */
const MEMBER_WATCH_MS = 10_000
/** A probe has no baseline: it is expected to succeed. */
const UNPROBED = { calls: 0, errors: 0, failure: '', before: { calls: 0, errors: 0 } }

/** Either the next record, or what the upgrade waits for. */
export type RolloutStep = { readonly next: Upgrade } | { readonly waiting: string }

interface Observation {
  readonly condition: 'healthy' | 'unhealthy' | 'missing'
  readonly incarnation: number
  readonly sinceMs: number
  readonly memory: MemoryTrend
}

/** The nodes that were chosen for the next batch, until they have reported. */
interface RollCall {
  readonly names: readonly string[]
  readonly sinceMs: number
  /** True if most nodes are broken, so that these may be too. */
  readonly isRepair: boolean
  readonly traffic: BusyNodes
}

const seconds = (ms: number): string => `${ms / 1_000} s`

/** Turns an upgrade round. No node changes yet: each batch goes back in a step of its own. */
export const rollBack = (upgrade: Upgrade, reason: string): Upgrade => ({
  ...upgrade,
  state: upgrade.given === 0 ? 'taken-back' : 'going-back',
  reason,
})

export class Rollout {
  private readonly openedMs: number
  private readonly probed: ReadonlyMap<string, UpgradeProbeCounts>
  private readonly observed = new Map<string, Observation>()
  /** Times at which nodes missed a roll call. They are chosen again after their next report. */
  private readonly missed = new Map<string, number>()
  private rollCall: RollCall | null = null
  private stores = NO_OBSERVATIONS
  private phase = ''
  private phaseMs = 0

  /** @param nowMs - time on any steady clock @param probed - by node; the caller keeps it up to date */
  constructor(nowMs: number, probed: ReadonlyMap<string, UpgradeProbeCounts> = new Map()) {
    this.openedMs = nowMs
    this.probed = probed
  }

  /** The nodes whose reports are needed every second. */
  watched({ state, batches, given }: Upgrade): string[] {
    if (state === 'going-back') return namesIn(batches.slice(given, given + 1))
    const close = batches.filter(({ stage }, at) => stage < 3 || at === given - 1)
    return [...namesIn(close), ...(this.rollCall?.names ?? [])]
  }

  step(
    upgrade: Upgrade,
    nodes: PackageUsers,
    nowMs: number,
    stores: StoreObservations = NO_OBSERVATIONS,
  ): RolloutStep {
    this.stores = stores
    const { state, given, passed, powering } = upgrade
    const phase = `${state} ${given} ${passed}`
    if (phase !== this.phase) [this.phase, this.phaseMs, this.rollCall] = [phase, nowMs, null]
    if (powering.length > 0) return { waiting: `switching ${namesText(powering)} off and on` }
    if (state === 'going-back') return this.stepRollback(upgrade, nodes, nowMs)
    const step = this.checkUpgraded(upgrade, nodes, nowMs)
    if (step !== null) return 'next' in step ? step : this.unlessOverdue(upgrade, step.waiting, nowMs)
    return passed < given
      ? this.watchBatch(upgrade, nodes, nowMs)
      : this.startNextBatch(upgrade, nodes, nowMs)
  }

  /** Ends the power cycles. @param switched - the nodes that have commands for it; they get the timeout once more */
  endPowerCycles(upgrade: Upgrade, switched: readonly string[], nowMs: number): Upgrade {
    for (const name of switched) this.observed.delete(name)
    if (switched.length > 0) this.phaseMs = nowMs
    return { ...upgrade, powering: [], cycled: [...upgrade.cycled, ...upgrade.powering] }
  }

  private isReconnecting(nowMs: number): boolean {
    return nowMs - this.openedMs < RECONNECT_MS
  }

  /** Bounds the wait for nodes that keep changing between conditions. */
  private unlessOverdue(upgrade: Upgrade, waiting: string, nowMs: number): RolloutStep {
    const limitMs = 2 * upgrade.timeoutMs + RECONNECT_MS + (INCONCLUSIVE_FACTOR + 1) * upgrade.watchMs
    if (nowMs - this.phaseMs < limitMs) return { waiting }
    return {
      next: rollBack(upgrade, `the nodes did not become stable in ${seconds(limitMs)}: still ${waiting}`),
    }
  }

  private observe(node: PackageUser, condition: Observation['condition'], nowMs: number): Observation {
    const last = this.observed.get(node.name)
    if (last?.condition === condition && (condition === 'missing' || last.incarnation === node.life))
      return last
    const observation = { condition, incarnation: node.life, sinceMs: nowMs, memory: new MemoryTrend() }
    this.observed.set(node.name, observation)
    return observation
  }

  /** Checks all nodes that have the package, also those of earlier stages. @returns null if all are healthy */
  private checkUpgraded(upgrade: Upgrade, nodes: PackageUsers, nowMs: number): RolloutStep | null {
    const { to, timeoutMs, watchMs } = upgrade
    const back = (reason: string): RolloutStep => ({ next: rollBack(upgrade, reason) })
    const all = baselinesOf(upgrade.batches, nodes, upgrade)
    const unready: string[] = []
    const unresponsive: PackageUser[] = []
    for (const [node, baseline] of all) {
      const { name, isPresent, refused, health } = node
      // A node that runs the package has refused something else, such as a value. After a start, a node repeats its last refusal.
      if (isPresent && node.isCurrent && refused !== null && !runs(node, to))
        return back(`${name} refused it: ${refused}`)
      const isUp = isPresent && node.serving && runs(node, to)
      const fault = baseline.isMember === true ? memberFault(this.stores, name) : null
      const isHealthy = health.problems.length <= baseline.problems && fault === null
      const { condition, sinceMs, memory } = this.observe(
        node,
        isUp ? (isHealthy ? 'healthy' : 'unhealthy') : 'missing',
        nowMs,
      )
      const leak = isUp ? memory.observe(node, baseline, watchMs) : null
      if (leak !== null) return back(leak)
      if (condition === 'healthy') continue
      unready.push(name)
      const graceMs = Math.min(timeoutMs, Math.max(watchMs, WARM_UP_MS))
      // One report shows only a moment, such as the start of a node that has recovered or died since.
      const isConfirmed = fault !== null || node.reportedAtMs - sinceMs >= graceMs / 2
      if (condition === 'unhealthy' && nowMs - sinceMs >= graceMs && isConfirmed)
        return back(`${name} fails its checks: ${health.problems.concat(fault ?? []).join('; ')}`)
      if (condition === 'unhealthy' || nowMs - sinceMs < timeoutMs) continue
      if (isPresent) return back(`${name} does not serve with it after ${seconds(timeoutMs)}`)
      if (!this.isReconnecting(nowMs)) unresponsive.push(node)
    }
    const samples = samplesOf(all, upgrade)
    const worse = samples.find(sample => judgeRates([sample]) === 'higher')
    if (worse !== undefined) return back(rateText([worse]))
    if (judgeRates(samples) === 'higher') return back(rateText(samples.filter(({ errors }) => errors > 0)))
    if (unresponsive.length > 0)
      return { next: powerCycle(upgrade, unresponsive) ?? this.abandonNodes(upgrade, unresponsive) }
    return unready.length === 0
      ? null
      : { waiting: `waiting for ${namesText(unready)} to run it and be healthy` }
  }

  /** Goes on without a few silent nodes if enough others have shown that the package is not the cause. */
  private abandonNodes(upgrade: Upgrade, unresponsive: readonly PackageUser[]): Upgrade {
    const names = unresponsive.map(({ name }) => name)
    const lost = [...new Set([...upgrade.lost, ...names])]
    const tolerated = Math.max(1, Math.floor(namesIn(upgrade.batches).length * LOST_SHARE))
    const isProven = upgrade.passed >= 2 && upgrade.batches.at(-1)!.stage === 3
    if (isProven && lost.length <= tolerated && !unresponsive.some(isCritical)) return { ...upgrade, lost }
    return rollBack(
      { ...upgrade, lost },
      `${namesText(names)} did not come back in ${seconds(upgrade.timeoutMs)}`,
    )
  }

  /** Passes the newest batch once its reports have shown it healthy for long enough. */
  private watchBatch(upgrade: Upgrade, nodes: PackageUsers, nowMs: number): RolloutStep {
    const batch = baselinesOf(upgrade.batches.slice(-1), nodes, upgrade)
    const samples = samplesOf(batch, upgrade)
    const probes =
      upgrade.probe === undefined
        ? []
        : batch.map(([{ name }]) => ({ name, ...UNPROBED, ...this.probed.get(name) }))
    const doubt = inconclusiveReason(samples, probes)
    const minMs = batch.some(([, { isMember }]) => isMember === true) ? MEMBER_WATCH_MS : 0
    const neededMs = Math.max(minMs, upgrade.watchMs * (doubt === null ? 1 : INCONCLUSIVE_FACTOR))
    const ageOf = (node: PackageUser): number => node.reportedAtMs - this.observed.get(node.name)!.sinceMs
    const isWatched = batch.every(([node]) => ageOf(node) >= neededMs)
    const back = (reason: string): RolloutStep => ({ next: rollBack(upgrade, reason) })
    const wait = (text: string): RolloutStep => this.unlessOverdue(upgrade, text, nowMs)

    if (isWatched && judgeRates(samples, true) === 'higher') return back(rateText(samples))
    const worst = probes.reduce((a, b) => (b.errors > a.errors ? b : a), { name: '', ...UNPROBED })
    if ([probes, [worst]].some(some => judgeRates(some, isWatched) === 'higher'))
      return back(
        `${worst.errors} of ${counted(worst.calls, 'probe')} failed for ${worst.name}: ${worst.failure}`,
      )
    const names = namesText(batch.map(([{ name }]) => name))
    if (!isWatched)
      return wait(`watching ${names} for ${seconds(neededMs)}${doubt === null ? '' : `, because ${doubt}`}`)
    if (probes.some(({ calls }) => calls < ERRORS_MIN)) return wait(`probing ${names}`)
    for (const [node, baseline] of batch) {
      const { name } = node
      if (!this.observed.get(name)!.memory.hasSettled)
        return wait(`watching ${name}, because its memory grows`)
      const idlePart = idlePartOf(node, baseline)
      if (idlePart === null) continue
      const limitMs =
        Math.ceil(Math.max(idlePart.silenceMs, INCONCLUSIVE_FACTOR * upgrade.watchMs, WARM_UP_MS) / 1_000) *
        1_000
      if (ageOf(node) < limitMs) return wait(`waiting for a call to ${idlePart.text}`)
      return back(`${idlePart.text} had calls until the upgrade, and none in ${seconds(limitMs)} with it`)
    }
    const { calls } = sumOf(samplesOf(baselinesOf(upgrade.batches, nodes, upgrade), upgrade))
    return { next: { ...upgrade, passed: upgrade.given, hadCalls: upgrade.hadCalls === true || calls > 0 } }
  }

  /** Gives the package to the next batch, with baselines from reports that are new. */
  private startNextBatch(upgrade: Upgrade, nodes: PackageUsers, nowMs: number): RolloutStep {
    const { batches, isAllAtOnce } = upgrade
    // A batch whose nodes no longer use the package has shown nothing.
    const proven = batches.filter(batch => batch.nodes.some(({ name }) => nodes.has(name))).length
    const stage = (isAllAtOnce ? 3 : Math.min(3, proven + 1)) as UpgradeBatch['stage']
    if (this.rollCall === null) {
      const given = new Set(namesIn(batches))
      const present = [...nodes.values()].filter(({ isPresent }) => isPresent)
      const left = present.filter(({ name }) => !given.has(name))
      const isRepair = 2 * left.filter(isBroken).length > Math.min(upgrade.expected, nodes.size)
      const waiting = left.filter(node => this.isReady(node, isRepair))
      if (waiting.length === 0) return this.finish(upgrade, nodes, nowMs)
      const free = waiting.filter(({ name }) => quorumShortfall(this.stores, [name]) === null)
      if (free.length === 0) return this.awaitQuorum(upgrade, [waiting[0]!.name], nowMs)!
      const batch = chooseBatch(stage, free, present, isAllAtOnce)
      const partner = this.absentPartnerOf(batch[0]!, nodes)
      if (partner !== undefined && nowMs - this.phaseMs < upgrade.timeoutMs)
        return { waiting: `waiting for ${partner.name} to be back before ${batch[0]!.name} restarts` }
      this.rollCall = {
        names: batch.map(({ name }) => name),
        sinceMs: nowMs,
        isRepair,
        traffic: new BusyNodes(),
      }
    }
    const { names, sinceMs, isRepair, traffic } = this.rollCall
    const answered = names.flatMap(name => nodes.get(name) ?? []).filter(node => node.reportedAtMs > sinceMs)
    const waiting = this.unlessOverdue(upgrade, `asking ${namesText(names)} for a report`, nowMs)
    const undecided = upgrade.isIdleAllowed === true ? [] : answered.filter(node => traffic.observe(node))
    const listenMs = Math.min(LISTEN_MS_MAX, Math.max(LISTEN_MS_MIN, upgrade.watchMs))
    if (answered.length < names.length && nowMs - sinceMs < ROLL_CALL_MS) return waiting
    if (undecided.length > 0 && nowMs - sinceMs < listenMs)
      return this.unlessOverdue(upgrade, `counting the calls of ${namesText(names)}`, nowMs)
    this.rollCall = null
    // A member may have failed during the roll call.
    const held = this.awaitQuorum(upgrade, names, nowMs)
    if (held !== null) return held
    for (const name of names) this.missed.set(name, sinceMs)
    const baselines = answered
      .filter(node => this.isReady(node, isRepair))
      .map(node => ({
        ...baselineOf(node, traffic),
        ...(isWorking(this.stores, node.name) && { isMember: true }),
      }))
    if (baselines.length === 0) return waiting
    return {
      next: { ...upgrade, batches: [...batches, { stage, nodes: baselines }], given: batches.length + 1 },
    }
  }

  /** Waits until these nodes can restart without stopping a store, and gives up after the timeout. @returns null if they can */
  private awaitQuorum(upgrade: Upgrade, names: readonly string[], nowMs: number): RolloutStep | null {
    const reason = quorumShortfall(this.stores, names)
    if (reason === null) return null
    const { timeoutMs } = upgrade
    const quorum = `quorum of the store without ${namesText(names)}`
    if (nowMs - this.phaseMs < timeoutMs) return { waiting: `waiting for a ${quorum}: ${reason}` }
    return { next: rollBack(upgrade, `there was no ${quorum} in ${seconds(timeoutMs)}: ${reason}`) }
  }

  /**
   * Finds a centre that is absent or less healthy than `node`, so that none might be left if `node` restarted too. The same
   * goes for the members of a store that the centre cannot ask.
   */
  private absentPartnerOf(node: PackageUser, nodes: PackageUsers): PackageUser | undefined {
    const criticalRoles = criticalRolesOf(node).filter(
      role => role !== 'store' || !hasResponded(this.stores, node.name),
    )
    const isOut = ({ isPresent, health }: PackageUser): boolean =>
      !isPresent || health.problems.length > node.health.problems.length
    return [...nodes.values()].find(
      other => criticalRoles.some(role => other.roles.includes(role)) && isOut(other),
    )
  }

  /**
   * A broken node may fail with any package, so it is passed over, unless most nodes are broken: then the old version
   * is the likely cause.
   */
  private isReady(node: PackageUser, isRepair: boolean): boolean {
    const { name, isPresent, serving, reportedAtMs } = node
    const isEligible = isBroken(node) ? isRepair : serving
    return isPresent && isEligible && reportedAtMs > (this.missed.get(name) ?? -Infinity)
  }

  /** The nodes that are left get the package without stages, so they must be the minority. */
  private finish(upgrade: Upgrade, nodes: PackageUsers, nowMs: number): RolloutStep {
    const given = new Set(namesIn(upgrade.batches))
    const left = [...nodes.values()].filter(({ name }) => !given.has(name))
    const waiting = `waiting for ${namesText(left.map(({ name }) => name))}`
    const isInTime = nowMs - this.phaseMs < upgrade.timeoutMs
    const mayReconnect = given.size < upgrade.expected && this.isReconnecting(nowMs)
    const isStarting = left.some(
      ({ isPresent, serving, refused }) => isPresent && !serving && refused === null,
    )
    const isCriticalLeft = left.filter(isCritical).length > 1
    if (left.length > 0 && (mayReconnect || (isInTime && (isStarting || isCriticalLeft)))) return { waiting }
    if (2 * given.size >= Math.min(upgrade.expected, nodes.size)) {
      const members = left.map(({ name }) => name).filter(name => isWorking(this.stores, name))
      return this.awaitQuorum(upgrade, members, nowMs) ?? { next: { ...upgrade, state: 'done' } }
    }
    if (isInTime) return { waiting }
    const reason = `only ${given.size} of ${counted(upgrade.expected, 'node')} could take it; the others are absent, or refuse their configuration`
    return { next: rollBack(upgrade, reason) }
  }

  /** Takes the package back batch by batch, the newest first, so that services stay up on the way back too. */
  private stepRollback(upgrade: Upgrade, nodes: PackageUsers, nowMs: number): RolloutStep {
    const { batches, given, to, timeoutMs } = upgrade
    const pending = baselinesOf(batches.slice(given, given + 1), nodes, upgrade)
      .map(([node]) => node)
      .filter(node => !(node.isPresent && node.isCurrent && node.serving && !runs(node, to)))
    const unresponsive = pending.filter(({ isPresent }) => !isPresent)
    const isInTime =
      nowMs - this.phaseMs < timeoutMs || (unresponsive.length > 0 && this.isReconnecting(nowMs))
    if (pending.length > 0 && isInTime)
      return { waiting: `waiting for ${namesText(pending.map(({ name }) => name))} to go back` }
    const cycle = powerCycle(upgrade, unresponsive)
    if (cycle !== null || given === 0) return { next: cycle ?? { ...upgrade, state: 'taken-back' } }
    const members = baselinesOf(batches.slice(given - 1, given), nodes, upgrade)
      .filter(([node]) => runs(node, to) && memberFault(this.stores, node.name) === null)
      .map(([{ name }]) => name)
    const held = this.awaitQuorum(upgrade, members, nowMs)
    // After the timeout a short stop of the store is better than a version that was given up.
    return held !== null && 'waiting' in held ? held : { next: { ...upgrade, given: given - 1 } }
  }
}

const isBroken = ({ refused, serving, health }: PackageUser): boolean =>
  refused !== null || (!serving && health.problems.length > 0)

function baselineOf(node: PackageUser, traffic: BusyNodes): NodeBaseline {
  const { name, life, health } = node
  const { problems, calls, errors, memoryBytes } = health
  return { name, life, calls, errors, memoryBytes, problems: problems.length, ...traffic.baselineOf(node) }
}

type UpgradedNode = readonly [PackageUser, NodeBaseline]

/** The nodes of some batches, but for those that were given up or no longer use the package. */
function baselinesOf(
  batches: readonly UpgradeBatch[],
  nodes: PackageUsers,
  { lost }: Upgrade,
): UpgradedNode[] {
  return batches
    .flatMap(batch => batch.nodes)
    .flatMap(baseline => {
      const node = nodes.get(baseline.name)
      return node === undefined || (!node.isPresent && lost.includes(node.name))
        ? []
        : [[node, baseline] as const]
    })
}

type NamedSample = RateSample & { readonly name: string }

/** The calls that each node has handled with the new package. */
function samplesOf(all: readonly UpgradedNode[], { to, fleet }: Upgrade): NamedSample[] {
  return all
    .filter(([node]) => runs(node, to))
    .map(([{ name, life, health }, baseline]) => ({
      name,
      calls: health.calls - (life === baseline.life ? baseline.calls : 0),
      errors: health.errors - (life === baseline.life ? baseline.errors : 0),
      before: baseline.calls >= BASELINE_CALLS_MIN ? baseline : fleet,
    }))
}

function inconclusiveReason(samples: readonly RateSample[], probes: readonly RateSample[]): string | null {
  if (judgeRates(probes) === 'doubtful') return 'some probes failed'
  if (judgeRates(samples) === 'doubtful') return 'some calls failed'
  const hadCalls = samples.some(({ before }) => before.calls >= BASELINE_CALLS_MIN)
  return hadCalls && sumOf(samples).calls < ERRORS_MIN ? 'there are hardly any calls' : null
}

function rateText(samples: readonly NamedSample[]): string {
  const [now, before] = [sumOf(samples), sumOf(new Set(samples.map(sample => sample.before)))]
  const names = namesText(samples.map(({ name }) => name))
  return `${now.errors} of ${counted(now.calls, 'call')} failed on ${names}; before, ${before.errors} of ${before.calls} did`
}

/** @returns null if it was tried for all of these nodes */
function powerCycle(upgrade: Upgrade, unresponsive: readonly PackageUser[]): Upgrade | null {
  const cycled = new Set(upgrade.cycled)
  const powering = unresponsive.map(({ name }) => name).filter(name => !cycled.has(name))
  return powering.length === 0 ? null : { ...upgrade, powering: powering.slice(0, POWERING_MAX) }
}

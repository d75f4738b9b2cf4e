/** One run of a real group and its clients in virtual time: faults, recovery, and the history that it leaves. */
import { parseLab } from '../../../lab/file/lab-file.ts'
import { chance, pick } from '../../../lab/sim/fault-kinds.ts'
import { Simulation } from '../../../lab/sim/lab.ts'
import { World } from '../../../lab/sim/world.ts'
import { cidrAddress } from '../../../lab/topology/addressing.ts'
import { type LabEvent, nodeOf, type Topology } from '../../../lab/topology/topology.ts'
import { type Features, perFeatures } from '../../../node/features.ts'
import { Prng, type Random, seedOf } from '../../../stack/base/prng.ts'
import { thrownMessage } from '../../../stack/base/user-code.ts'
import { faultCheckRules } from '../../../stack/base/verdict-rules.ts'
import { randomTransientFaults } from '../../campaign/random-faults.ts'
import { Recorder } from '../../campaign/recorder.ts'
import { judgeRecovery, type Survivor } from '../../campaign/recovery.ts'
import { CheckCallers } from './callers.ts'
import { type GroupHistory, groupMistake } from './judge.ts'
import { type FinalLedger, LedgeredMachine } from './ledger.ts'
import { MemberFaults } from './member-faults.ts'
import { MEMBERS, SimulatedMembers } from './members.ts'
import type { Subject } from './subject.ts'
import { SubjectVersions } from './versions.ts'

export interface GroupRun extends GroupHistory {
  readonly versions: SubjectVersions
  readonly faults: number
  /** Equal for equal runs. */
  readonly trace: string
}

/** It also changes the members, so it is never ended. */
const OPERATOR = 'c1'
const CLIENT_NODES = [OPERATOR, 'c2']
/** Time in ms to found the group before the faults, and the time of one round of them. */
const WARM_UP_MS = 300
const FAULTS_MS = 4_000
/** Faults that aim at the leader, each in its own part of the time. They outlast an election. */
const LEADER_FAULTS = 2
const LEADER_FAULT_MS_MIN = 700
const RECOVERY = { withinMs: 120_000, pauseMs: 50 }

const checkTopology = perFeatures((features): Topology => {
  const links = [...MEMBERS, ...CLIENT_NODES].flatMap((one, at) =>
    MEMBERS.slice(0, at).map(other => `${other} -- ${one}`),
  )
  const nodes = Object.fromEntries([...MEMBERS, ...CLIENT_NODES].map(name => [name, {}]))
  const lab = { version: 1, name: 'check', defaults: { link: { impair: { delay: '2ms' } } }, nodes, links }
  return parseLab(features, 'check', JSON.stringify(lab), { mode: 'sim' })
})

const killsOperator = ({ action, targets }: LabEvent): boolean =>
  (action === 'kill' || action === 'power-off') && targets[0] === OPERATOR

/**
 * An odd seed has two rounds of faults, each with a rolling restart: the first adds a command, the second a version.
 * @param former - the version that the user's `upgrade` starts from, with which such a run begins
 * @throws Mistake if the group does not recover
 */
export async function runGroup(
  features: Features,
  subject: Subject,
  seed: number,
  former: Subject | null = null,
): Promise<GroupRun> {
  const upgrades = seed % 2 === 1
  const roundsAtMs = upgrades ? [WARM_UP_MS, WARM_UP_MS + FAULTS_MS] : [WARM_UP_MS]
  const versions = new SubjectVersions(subject, upgrades ? former : null)
  const lab = checkTopology(features)
  const addressOf = (name: string): string => cidrAddress(nodeOf(lab, name).addresses[0]!)
  const randomFor = (part: string): Random => new Prng(seedOf(seed, part))
  const world = new World(features, { seed })
  const recorder = new Recorder(() => Math.round(world.nowMs * 1_000))
  const ledgered = new LedgeredMachine(versions)
  const members = new SimulatedMembers(ledgered.releases[0], addressOf)
  const callers = new CheckCallers({
    versions,
    upgrades,
    ledgered,
    recorder,
    random: randomFor('calls'),
    members: MEMBERS.map(addressOf),
  })
  const events = roundsAtMs.flatMap((fromMs, round) =>
    randomTransientFaults(lab, round === 0 ? seed : seedOf(seed, 'faults'), FAULTS_MS)
      .filter(fault => !killsOperator(fault))
      .map(fault => ({ ...fault, atMs: fault.atMs + fromMs })),
  )
  const simulation = await Simulation.start(
    features,
    { ...lab, seed, events },
    {
      world,
      log: () => {},
      isSilent: true,
      rules: faultCheckRules(lab.expect),
      onStarted: node => void (MEMBERS.includes(node.name) ? members.begin(node) : callers.begin(node)),
    },
  )
  members.change(world.node(OPERATOR), randomFor('members'), WARM_UP_MS + FAULTS_MS / 2)
  const memberFaults = new MemberFaults(world, members, randomFor('member faults'))
  const ofBlows = randomFor('blows')
  let blows = 0
  for (const [round, fromMs] of roundsAtMs.entries()) {
    memberFaults.plan(fromMs, FAULTS_MS)
    if (upgrades) memberFaults.planRollingRestart(ledgered.releases[round + 1]!, fromMs, FAULTS_MS)
    // Without blows, the upgrade often falls among the other faults, and not after them.
    if (round === 0 || chance(ofBlows, 0.5))
      blows += await injectLeaderFaults(simulation, members, ofBlows, fromMs)
    await simulation.runTo(fromMs + FAULTS_MS)
  }
  await simulation.repair()
  if (ledgered.mistake !== null) {
    // A member that has stopped a call would never recover.
    callers.stop()
    await simulation.end().catch(() => {})
    throw ledgered.mistake
  }
  const outcome = await recover(world, callers, members).then(
    closing => ({ closing }),
    (error: unknown) => ({ problem: thrownMessage(error) }),
  )
  const end = await world
    .until(members.close())
    .then(() => simulation.end())
    .catch(thrownMessage)
  if (ledgered.mistake !== null) throw ledgered.mistake
  if ('problem' in outcome) throw groupMistake('recovery', `after the faults, ${outcome.problem}`)
  if (typeof end === 'string') throw groupMistake('recovery', `the nodes do not stop cleanly: ${end}`)
  const skewed = events.flatMap(({ action, targets }) => (action === 'clock' ? targets : []))
  const wrongClocks = MEMBERS.filter(name => skewed.includes(name) || memberFaults.wrongClocks.has(name))
  return {
    versions,
    areClocksRight: wrongClocks.length <= 1,
    history: recorder.events,
    finalLedger: outcome.closing,
    faults: events.length + blows + memberFaults.count,
    trace: end.trace,
  }
}

/** Random faults seldom meet the leader for long enough. @returns how many did */
async function injectLeaderFaults(
  simulation: Simulation,
  members: SimulatedMembers,
  random: Random,
  fromMs: number,
): Promise<number> {
  const partMs = Math.floor(FAULTS_MS / LEADER_FAULTS / 2)
  let count = 0
  for (let blow = 0; blow < LEADER_FAULTS; blow++) {
    const atMs = fromMs + 2 * blow * partMs + random.below(partMs)
    await simulation.runTo(atMs)
    const leader = members.leaders.find(name => simulation.lab.isRunning(name))
    if (leader === undefined) continue
    const action = pick(random, ['pause', 'partition', 'power-off'] as const)
    const target = action === 'partition' ? `${leader},${pick(random, CLIENT_NODES)}` : leader
    const forMs = LEADER_FAULT_MS_MIN + random.below(partMs - LEADER_FAULT_MS_MIN)
    simulation.plan({ atMs, action, targets: [target], options: {}, forMs })
    count++
  }
  return count
}

/** @throws Error with the first problem that remains */
async function recover(world: World, callers: CheckCallers, members: SimulatedMembers): Promise<FinalLedger> {
  const judge = async (survivors: readonly Survivor[]): Promise<void> => {
    const [problem] = await judgeRecovery(world, survivors, RECOVERY)
    if (problem !== undefined) throw new Error(problem)
  }
  await judge([...callers.stop(), members.operator])
  await judge(members.survivors())
  await judge([callers.alarm()])
  return world.until(callers.finish(), RECOVERY.withinMs)
}

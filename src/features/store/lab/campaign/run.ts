/**
 * One run of a campaign: a lab with faults, clients that use its stores, a settled world in which everything must
 * recover, and the verdict.
 */

import type { HistoryEvent } from '../../../../distributed/campaign/history.ts'
import { Recorder } from '../../../../distributed/campaign/recorder.ts'
import { judgeRecovery, type Survivor } from '../../../../distributed/campaign/recovery.ts'
import type { LabWatch } from '../../../../lab/inproc/lab-watch.ts'
import { Simulation } from '../../../../lab/sim/lab.ts'
import { World } from '../../../../lab/sim/world.ts'
import type { LabEvent } from '../../../../lab/topology/topology.ts'
import type { Features } from '../../../../node/features.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import { faultCheckRules } from '../../../../stack/base/verdict-rules.ts'
import type { ProductNode, ProductTopology } from '../../../shared/product-types.ts'
import { membersOn } from '../rot.ts'
import { Clients, TIMEOUT_MS } from './clients.ts'
import { faultsOfRun } from './faults.ts'
import { judgeHistory } from './judge.ts'
import { electionTimesOf, hasOnlyStores, membersOf, roundTripMsMax, storesOf } from './lab-stores.ts'
import { tolerableCut } from './permanent-faults.ts'
import { memberSurvivors, survivorsOn } from './survivors.ts'

/** The options of one fault-injection run (a campaign) against a simulated store. */
export interface CampaignOptions {
  /** Virtual time during which faults occur, in seconds. Default: 10. */
  readonly seconds?: number
  /** Faults to use instead of those drawn from the seed. */
  readonly faults?: readonly LabEvent[]
  /** Called with one line of text for each event. */
  readonly log?: (text: string) => void
  /** A watch that is followed from the lab's start. It does not change the run. */
  readonly watch?: LabWatch
  /** Called with the index of each event of the history, when it happens. */
  readonly onHistory?: (index: number) => void
}

/** The result of one fault-injection run: the faults, the clients' history and the problems found. */
export interface CampaignResult {
  readonly seed: number
  /** Problems found; empty if the run passed. */
  readonly problems: readonly string[]
  readonly faults: readonly LabEvent[]
  readonly history: readonly HistoryEvent[]
  /** Duration in seconds of virtual time. */
  readonly seconds: number
  /** Trace of the run; identical for the same lab, seed and faults. */
  readonly trace: string
}

const SECONDS = 10
/** Maximum delay with which a link delivers packets queued while it was clogged, in ms. */
const LATE_MS = 5_000
/** Least virtual time within which everything must recover, in ms. */
const RECOVERY_MS = 120_000
/** Election timeouts within which it must recover, if that is longer. A timeout may have grown to 32 of them. */
const RECOVERY_ELECTIONS = 40
/** Pause between two uses of a client or member that is judged, in ms. */
const PAUSE_MS = 500
/** Round trips that a call may take, and calls that a lease must last. */
const CALL_ROUND_TRIPS = 10
const LEASE_CALLS = 4

/** Whether the other members' disks show that they form a majority, which is needed to repair the corrupted member. */
function othersHaveStore(topology: ProductTopology, { targets }: LabEvent, world: World): boolean {
  const others = membersOf(topology).filter(({ name }) => !targets.includes(name))
  return others.every(({ name }) => {
    const members = membersOn(world.machine(name).disk.platter)
    return members !== null && members.leaving.length === 0 && members.voters.length === others.length + 1
  })
}

/**
 * Runs a lab with a store in virtual time, injects faults while clients use it, and checks the clients' history. After
 * the faults, the same clients, their watches and leases, and all members must work again.
 * @throws StackError if the lab cannot be started
 */
export async function runCampaign(
  features: Features,
  topology: ProductTopology,
  seed: number,
  options: CampaignOptions = {},
): Promise<CampaignResult> {
  const { seconds = SECONDS, log = () => {}, watch, onHistory } = options
  const faults = options.faults ?? faultsOfRun(topology, seed, seconds * 1_000)
  const world: World = new World(features, {
    seed,
    onEvent: (name, event) =>
      log(`${(world.nowMs / 1_000).toFixed(3)} s: ${name}: ${event.name}: ${event.text}`),
  })
  const recorder = new Recorder(() => Math.round(world.nowMs * 1_000))
  const stores = storesOf(topology)
  const timeoutMs = Math.max(TIMEOUT_MS, CALL_ROUND_TRIPS * roundTripMsMax(topology))
  const clients = new Clients({ recorder, stores, onHistory, timeoutMs, random: new Prng(~seed) })
  const survivors = new Map<string, readonly Survivor[]>()
  // Clients run on the nodes without a store, if there are any.
  const isClient = ({ config }: ProductNode): boolean =>
    stores.length > 0 &&
    config.kind !== 'switch' &&
    (config.services.store === null || hasOnlyStores(topology))
  const simulation = await Simulation.start(
    features,
    { ...topology, seed, events: [...(topology.events ?? []), ...faults] },
    {
      world,
      log,
      watch,
      isSilent: true,
      rules: faultCheckRules(topology.expect),
      onStarted: node => {
        if (isClient(node))
          survivors.set(node.name, survivorsOn(node, clients.begin(node), LEASE_CALLS * timeoutMs))
      },
      mayPlay: event => event.action !== 'rot' || othersHaveStore(topology, event, world),
    },
  )
  await simulation.runTo(Math.max(simulation.lastMs, seconds * 1_000))
  log('the world has settled')
  const found = await recover(simulation, clients, survivors, tolerableCut(topology, faults))
  const problems = found.map(problem => `after the faults: ${problem}`)
  const trace = await simulation.end().then(
    report => report.trace,
    error => void problems.push((error as Error).message),
  )
  const history = recorder.events
  problems.push(...judgeHistory(history))
  return { seed, problems, faults, history, seconds: world.nowMs / 1_000, trace: trace ?? '' }
}

/**
 * Lets the lab recover after the faults.
 * @param survivors - by node, of its latest incarnation
 * @param cut - stays while the clients are judged
 * @returns the problems that remain
 */
async function recover(
  simulation: Simulation,
  clients: Clients,
  survivors: ReadonlyMap<string, readonly Survivor[]>,
  cut: LabEvent | undefined,
): Promise<string[]> {
  const { world, lab, traffic, topology } = simulation
  const withinMs = Math.max(RECOVERY_MS, RECOVERY_ELECTIONS * Math.max(...electionTimesOf(topology)))
  const bounds = { withinMs, pauseMs: PAUSE_MS }
  const problems: string[] = []
  const recordProblem = (error: Error): void => void problems.push(error.message)
  await simulation.repair().catch(recordProblem)
  const lateEndMs = world.nowMs + LATE_MS
  const nodes = lab.names.map(name => lab.node(name))
  // A member cannot join without its link to the leader.
  const lostLink = clients.isBootstrapped ? cut?.targets[0] : undefined
  if (lostLink !== undefined) await lab.play(cut!)
  clients.stop()
  const used = nodes.flatMap(({ name }) => survivors.get(name) ?? [])
  problems.push(...(await judgeRecovery(world, used, bounds)))
  if (lostLink !== undefined) lab.setLink(lostLink, 'up')
  const members = nodes.filter(node => membersOf(topology).some(({ name }) => name === node.name))
  problems.push(...(await judgeRecovery(world, memberSurvivors(members), bounds)))
  await world.run(Math.max(0, lateEndMs - world.nowMs))
  if (problems.length === 0) await world.until(clients.finish(nodes), withinMs).catch(recordProblem)
  await simulation.runWorkloads()
  for (const pair of await world.until(traffic.findUnreachable()))
    problems.push(`no ping from ${pair} is answered`)
  return problems
}

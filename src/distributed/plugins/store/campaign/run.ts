/**
 * One run of a campaign: a lab with faults, clients that use its stores, a fault-free period in which everything must
 * recover, and the verdict.
 */

import type { LabWatch } from '../../../../lab/inproc/lab-watch.ts'
import type { HistoryEvent } from '../../../../lab/sim/checkers/history.ts'
import { Recorder } from '../../../../lab/sim/checkers/recorder.ts'
import { Simulation } from '../../../../lab/sim/lab.ts'
import { World } from '../../../../lab/sim/world.ts'
import { cidrAddress } from '../../../../lab/topology/cidr-address.ts'
import type { LabEvent, LabNode, Topology } from '../../../../lab/topology/topology.ts'
import type { Node } from '../../../../node/node.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import type { MemberAddress } from '../../../store/client/leader-link.ts'
import { STORE_PORT } from '../../../store/protocol/port.ts'
import { membersOn } from '../rot.ts'
import { type CampaignStore, Clients } from './clients.ts'
import { drawFaults } from './faults.ts'
import { judgeHistory } from './judge.ts'

/** The options of one fault-injection run (a campaign) against a simulated store. */
export interface CampaignOptions {
  /** Virtual time during which faults occur, in seconds. Default: 10. */
  readonly seconds?: number
  /** Faults to use instead of those drawn from the seed. */
  readonly faults?: readonly LabEvent[]
  /** Called with one line of text for each event. */
  readonly say?: (text: string) => void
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
/** Virtual time within which everything must recover, in ms. */
const RECOVERY_MS = 120_000

/** A node's store as the file declares it; null if it has none. */
function storeOf({ name, services, addresses }: LabNode): StoreOfNode | null {
  const { store } = services
  if (typeof store !== 'object') return null
  const port = typeof store['port'] === 'number' ? store['port'] : STORE_PORT
  return { name, address: cidrAddress(addresses[0]!), port, isReplicated: store['replicated'] === true }
}

interface StoreOfNode extends MemberAddress {
  readonly name: string
  readonly isReplicated: boolean
}

/** The stores of a lab; a replicated store has one name for all its members. */
function storesOf(topology: Topology): CampaignStore[] {
  const all = topology.nodes.map(storeOf).filter(store => store !== null)
  const own = all
    .filter(({ isReplicated }) => !isReplicated)
    .map(({ name, ...place }) => ({ name, places: [place] }))
  const members = all.filter(({ isReplicated }) => isReplicated)
  return members.length === 0 ? own : [{ name: 'shared', places: members, isWaiting: true }, ...own]
}

/** Whether the other members' disks show that they form a majority, which is needed to repair the corrupted member. */
function othersHaveStore({ nodes }: Topology, { targets }: LabEvent, world: World): boolean {
  const others = nodes.filter(node => storeOf(node)?.isReplicated === true && !targets.includes(node.name))
  return others.every(({ name }) => {
    const members = membersOn(world.machine(name).disk.platter)
    return members !== null && members.leaving.length === 0 && members.voters.length === others.length + 1
  })
}

/**
 * Runs a lab with a store in virtual time, injects faults while clients use it, and checks the clients' history.
 * @throws StackError if the lab cannot be started
 */
export async function runCampaign(
  topology: Topology,
  seed: number,
  options: CampaignOptions = {},
): Promise<CampaignResult> {
  const { seconds = SECONDS, say = () => {}, watch, onHistory } = options
  const faults = options.faults ?? drawFaults(topology, seed, seconds * 1_000)
  const world: World = new World({
    seed,
    onEvent: (name, event) =>
      say(`${(world.nowMs / 1_000).toFixed(3)} s: ${name}: ${event.name}: ${event.text}`),
  })
  const recorder = new Recorder(() => Math.round(world.nowMs * 1_000))
  const stores = storesOf(topology)
  const hosts = topology.nodes.filter(({ kind }) => kind !== 'switch')
  const holders = hosts.filter(node => storeOf(node) !== null).length
  const clients = new Clients({ recorder, stores, onHistory, random: new Prng(~seed) })
  // Clients run on the nodes without a store, if there are any.
  const isClient = ({ config }: Node): boolean =>
    holders > 0 && config.kind !== 'switch' && (config.services.store === null || holders === hosts.length)
  const simulation = await Simulation.start(
    { ...topology, seed, events: [...(topology.events ?? []), ...faults] },
    {
      world,
      say,
      watch,
      isSilent: true,
      onStarted: node => void (isClient(node) && clients.begin(node)),
      mayPlay: event => event.action !== 'rot' || othersHaveStore(topology, event, world),
    },
  )
  await simulation.runTo(Math.max(simulation.lastMs, seconds * 1_000))
  say('all faults have ended')
  const problems = await recover(simulation, clients)
  const trace = await simulation.end().then(
    report => report.trace,
    error => void problems.push((error as Error).message),
  )
  const history = recorder.events
  problems.push(...judgeHistory(history))
  return { seed, problems, faults, history, seconds: world.nowMs / 1_000, trace: trace ?? '' }
}

/** Lets the lab recover after the faults. @returns the problems that remain */
async function recover(simulation: Simulation, clients: Clients): Promise<string[]> {
  const { world, lab, traffic } = simulation
  const problems: string[] = []
  const note = (error: Error): void => void problems.push(`after the faults: ${error.message}`)
  await simulation.mend().catch(note)
  clients.stop()
  await world.run(LATE_MS)
  const nodes = lab.names.map(name => lab.node(name))
  await world.until(clients.finish(nodes), RECOVERY_MS).catch(note)
  await simulation.runWorkloads()
  for (const pair of await world.until(traffic.silence()))
    problems.push(`after the faults: no ping from ${pair} is answered`)
  return problems
}

/** One run of the campaign for upgrades: a site, an upgrade, the faults of a seed during it, and the verdict. */

import { judgeRecovery } from '../../../../distributed/campaign/recovery.ts'
import { clockStep, permanentDelay } from '../../../../lab/sim/fault-kinds.ts'
import type { LabEvent } from '../../../../lab/topology/topology.ts'
import type { Features } from '../../../../node/features.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import { randomStoreFaults } from '../../../store/lab/campaign/faults.ts'
import type { UpgradeStatus, UpgradeSummary } from '../../service/upgrade/answers.ts'
import { SHOP_FLAWS, type ShopFlaw } from './shop.ts'
import { CENTRES, MEMBERS, NEW, OLD, UpgradeSite } from './site.ts'

export interface UpgradeRunOptions {
  /** Number of nodes, with three members of the store and two centres. */
  readonly nodes: number
  /** Called with one line of text for each event. */
  readonly log?: (text: string) => void
}

export interface UpgradeRunResult {
  readonly seed: number
  /** Null for a good upgrade. */
  readonly flaw: ShopFlaw | null
  /** Problems found; empty if the run passed. */
  readonly problems: readonly string[]
  readonly faults: number
  /** The centre's account; null if the upgrade did not end. */
  readonly upgrade: UpgradeSummary | null
  /** Duration of the whole run, in seconds of virtual time. */
  readonly seconds: number
}

/** Time from the start of a bad upgrade in which faults occur, in ms. Without faults it is over by then. */
const FAULTS_MS = 15_000
const BAD_STAGES = { watchMs: 10_000, timeoutMs: 30_000 }
const GOOD_STAGES = { watchMs: 2_000, timeoutMs: 60_000 }
/** Time in which centres die during a good upgrade, and the longest time that one stays dead, in ms. */
const CRASH_WINDOW_MS = 50_000
const DOWNTIME_MS_MAX = 8_000
/** A supervisor gives up an image during whose trial the node ends three times. */
const CRASHES_PER_CENTRE = 2
/** Longest lasting delay of a link, one way, and the largest step of a clock, in ms. */
const DELAY_MS_MAX = 100
const STEP_MS_MAX = 48 * 3_600_000
/** Time from the end of the upgrade in which all that lived through it must work again, in ms. */
const RECOVERY = { withinMs: 30_000, pauseMs: 500 }

/** Aims the faults at the nodes on which the first stage depends: among a hundred nodes, most would miss them. */
function faultsFor({ topology, names }: UpgradeSite, seed: number): LabEvent[] {
  const [first, second] = names.slice(MEMBERS.length + CENTRES.length)
  const faultsOn = (chosen: readonly unknown[], salt: number): LabEvent[] => {
    const nodes = topology.nodes.filter(({ name }) => chosen.includes(name))
    const links = topology.links.filter(({ ends }) => ends.some(({ node }) => chosen.includes(node)))
    return randomStoreFaults({ ...topology, nodes, links }, 2 * seed + salt, FAULTS_MS)
  }
  // Rot is a fault that only the store has to survive, and its own campaign has it.
  return [...faultsOn([...MEMBERS, ...CENTRES], 0), ...faultsOn([first, second], 1)].filter(
    ({ action }) => action !== 'rot',
  )
}

function centreCrashes(seed: number): LabEvent[] {
  const random = new Prng(seed)
  return CENTRES.flatMap(name =>
    Array.from({ length: CRASHES_PER_CENTRE }, (): LabEvent => {
      const action = random.below(2) === 0 ? 'kill' : 'power-off'
      return {
        action,
        targets: [name],
        options: {},
        atMs: random.below(CRASH_WINDOW_MS),
        forMs: 1 + random.below(DOWNTIME_MS_MAX),
      }
    }),
  )
}

/** Faults that stay: the link of a member or a centre has another delay, and the clock of one is wrong. */
function permanentFaults({ topology }: UpgradeSite, seed: number, ms: number): LabEvent[] {
  const random = new Prng(seed + 1)
  const critical = [...MEMBERS, ...CENTRES]
  const links = topology.links.filter(({ ends }) => ends.some(({ node }) => critical.includes(node)))
  return [
    permanentDelay(random, links[random.below(links.length)]!, DELAY_MS_MAX),
    clockStep(random, critical[random.below(critical.length)]!, STEP_MS_MAX).step,
  ].map(fault => ({ ...fault, atMs: random.below(ms) }))
}

/** Plays the faults from now on, and repairs the site after them. @returns the upgrade once it has ended */
async function injectFaults(
  site: UpgradeSite,
  faults: readonly LabEvent[],
  ms: number,
): Promise<UpgradeSummary> {
  for (const fault of faults) site.simulation.plan({ ...fault, atMs: site.world.nowMs + fault.atMs })
  await site.run(ms + 1)
  await site.simulation.repair()
  let upgrade!: UpgradeSummary
  await site.until('the upgrade ends', async () => {
    upgrade = (await site.command<UpgradeSummary[]>('upgrade.history')).at(-1)!
    return upgrade.endedMs !== null
  })
  return upgrade
}

/** Requires that all nodes come to run one version, and that the centre reports that. */
async function requireAllOn(site: UpgradeSite, version: string): Promise<void> {
  const { names } = site
  await site
    .until(`all nodes run ${version}`, () => site.notSettledOn(version).length === 0)
    .catch(error => {
      throw new Error(`${error.message}; not ${site.notSettledOn(version).join(', ')}`)
    })
  await site.until(`the status shows ${version} on all nodes`, async () => {
    const { packages } = await site.command<UpgradeStatus>('upgrade.status')
    const [group] = packages.find(({ name }) => name === 'shop')!.groups
    return group!.runs === version && group!.assigned === version && group!.nodes.length === names.length
  })
}

/** Requires that the disks have the version too. It ends all managed nodes. */
async function requireOnDisks(site: UpgradeSite, version: string): Promise<void> {
  const { simulation, names, answers } = site
  const first = names[MEMBERS.length + CENTRES.length]!
  const tested = new Set([first, ...[...site.touched].slice(0, 1)])
  await site.killAll()
  for (const name of tested) {
    site.world.machine(name).disk.losePower()
    await site.until(`${name} is silent`, () => answers.get(name) === null)
    await simulation.lab.startNode(name)
    await site.until(`${name} serves without a centre`, () => answers.get(name) !== null)
    if (answers.get(name) !== version) throw new Error(`after a power loss ${name} runs ${answers.get(name)}`)
  }
}

/** Runs a bad upgrade, whose flaw the seed chooses, under faults; or a good one, while the centres die. */
export async function runUpgrade(
  features: Features,
  kind: 'bad' | 'good',
  seed: number,
  options: UpgradeRunOptions,
): Promise<UpgradeRunResult> {
  const flaw = kind === 'good' ? null : SHOP_FLAWS[seed % SHOP_FLAWS.length]!
  const site = await UpgradeSite.open(features, options.nodes, seed, options.log ?? (() => {}))
  const [version, faultsMs] = flaw === null ? [NEW, CRASH_WINDOW_MS + DOWNTIME_MS_MAX] : [OLD, FAULTS_MS]
  const transientFaults = flaw === null ? centreCrashes(seed) : faultsFor(site, seed)
  const faults = [...transientFaults, ...permanentFaults(site, seed, faultsMs)]
  const problems: string[] = []
  const recordProblem = (error: Error): void => void problems.push(error.message)
  let upgrade: UpgradeSummary | null = null
  try {
    await site.start(NEW, flaw, flaw === null ? GOOD_STAGES : BAD_STAGES)
    upgrade = await injectFaults(site, faults, faultsMs)
    const { state, stage, reason } = upgrade
    if (state !== (flaw === null ? 'done' : 'taken-back'))
      throw new Error(`the upgrade is ${state}: ${reason}`)
    await requireAllOn(site, version)
    problems.push(...(await judgeRecovery(site.world, site.survivors(version), RECOVERY)))
    await requireOnDisks(site, version)
    if (flaw !== null && (stage > 1 || site.touched.size > 1))
      problems.push(`it reached stage ${stage}, and started on ${[...site.touched].join(', ')}`)
    if (flaw === null && upgrade.reached < site.names.length)
      problems.push(`only ${upgrade.reached} nodes got it in stages`)
  } catch (error) {
    recordProblem(error as Error)
  }
  const seconds = site.world.nowMs / 1_000
  await site.end().catch(recordProblem)
  return { seed, flaw, problems, faults: faults.length, upgrade, seconds }
}

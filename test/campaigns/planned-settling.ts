/** The last phase of the campaign of planned operations: the fleet changes for good, and its old parts must work. */
import { judgeRecovery, type Survivor } from '../../src/distributed/campaign/recovery.ts'
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { impairModule } from '../../src/stack/driver/index.ts'
import type { Shop } from './planned-operations.ts'
import { type PlannedSite, WORKERS } from './planned-site.ts'

const WITHIN_MS = 90_000
const DAY_MS = 86_400_000

/** Impairs both directions of a node's link, at its router. @returns a function that undoes it */
function impair({ world }: PlannedSite, node: string, options: object): () => void {
  const { streams } = world.node(node === 'store' ? 'core' : 'r1').runtime
  const link = [...streams].find(({ name }) => name === node)!
  link.push(impairModule, { direction: 'both', ...options })
  return () => link.remove(link.find('impair'))
}

/** For work that takes seconds: one success is enough, since no cache can give it. */
function once(work: () => Promise<void>): () => Promise<void> {
  let isDone = false
  return async () => {
    if (!isDone) await work()
    isDone = true
  }
}

export async function settle(shop: Shop, random: Random): Promise<void> {
  const { site, record } = shop
  const lost = pick(random, [null, pick(random, WORKERS)])
  const workers = WORKERS.filter(name => name !== lost)
  const [slow, delay] = [pick(random, ['store', ...workers]), pick(random, ['20ms', '300ms'])]
  const [stepped, stepMs] = [pick(random, ['store', 'c1', ...workers]), pick(random, [-DAY_MS, DAY_MS])]
  record.log.push(
    `for good: ${slow} has a delay of ${delay}, ${stepped} steps by ${stepMs} ms, ${lost} is cut off`,
  )
  const undos = [
    impair(site, slow, { delay }),
    ...(lost === null ? [] : [impair(site, lost, { loss: '100%' })]),
  ]
  site.world.machine(stepped).wallErrorMs += stepMs
  const bounds = { withinMs: WITHIN_MS, pauseMs: 500 }
  record.problems.push(...(await judgeRecovery(site.world, survivorsOf(shop, workers), bounds)))
  for (const undo of undos) undo()
}

function survivorsOf({ site, owners, jobs, counts }: Shop, workers: readonly string[]): Survivor[] {
  const need = (holds: boolean, problem: string): void => {
    if (!holds) throw new Error(problem)
  }
  const ofWorker = (name: string): Survivor[] => [
    {
      name: `the member ${name}`,
      async use() {
        const member = site.world.node(name).member!
        const listed = `${member.view?.members.map(seat => seat.name).sort()}`
        need(listed === `${workers}`, `its view has ${listed}`)
        await member.act('write', ({ store }) => store.put(`settled/${name}`, ''))
        const { problems } = site.centre.status(name)!
        need(problems.length === 0 && site.centre.isSettled(name), `it is unhealthy: ${problems}`)
      },
    },
    { name: `the jobs of ${name}`, use: once(() => jobs.complete(name)) },
  ]
  const haveOwners = (): boolean => owners.pieceNodes.every(node => node !== null && workers.includes(node))
  return [
    ...workers.flatMap(ofWorker),
    { name: 'the client of the store', use: () => site.store.put('settled/desk', '') },
    { name: 'the client of the service', use: () => owners.sell() },
    { name: 'the work on pieces', use: () => need(haveOwners(), `their owners are ${owners.pieceNodes}`) },
    { name: 'MapReduce', use: once(() => counts.complete()) },
  ]
}

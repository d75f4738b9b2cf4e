/**
 * One run of the clients' campaign: programs use stores while the stores' layout changes, are told the truth, and work
 * again afterwards.
 */
import { chance, pick } from '../../src/lab/sim/fault-kinds.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { ClientFaults } from './clients-faults.ts'
import { judgeCalls, type ToldCalls } from './clients-judge.ts'
import { LastingFaults, worstWorld } from './clients-lasting.ts'
import { CallRecord, ClientProgram } from './clients-programs.ts'
import { judgeFailover, judgeSettled } from './clients-recovery.ts'
import { BANK, ClientSite, drawLayout, type Layout, PROGRAMS } from './clients-site.ts'

const FAULT_COUNTS = [2, 2, 3]

/** The last fault of a run. A store of three cannot bear both. */
type Ending = 'lost link' | 'failover' | 'none'
const ENDINGS: readonly Ending[] = ['lost link', 'failover', 'none']

export interface ClientsRun {
  readonly problems: readonly string[]
  /** The layout and the faults that the seed drew, as text. */
  readonly drawn: string
  readonly calls: ToldCalls
  /** Duration in seconds of virtual time. */
  readonly seconds: number
}

/** @param fresh - instead of living through faults, the store begins in the worst world that this layout allows */
export async function runClients(
  seed: number,
  fresh?: { readonly layout: Layout; readonly ending: Ending },
): Promise<ClientsRun> {
  const [random, lastingRandom] = [new Prng(seed), new Prng(~seed)]
  const layout = fresh?.layout ?? drawLayout(random, lastingRandom)
  const ending = fresh?.ending ?? pick(lastingRandom, ENDINGS)
  const site = await ClientSite.start(seed, layout, lab => (fresh ? worstWorld(lab, layout) : []))
  const record = new CallRecord()
  const faults = new ClientFaults(site, record, random)
  const lasting = new LastingFaults(site, lastingRandom, text => faults.note(text))
  const programs = PROGRAMS.map(
    name => new ClientProgram(name, site, record, new Prng(random.below(2 ** 30))),
  )
  const { problems } = record
  try {
    await site.wait('a program cannot connect', Promise.all(programs.map(program => program.connect())))
    for (const program of programs) {
      program.begin()
      if (fresh || chance(lastingRandom, 0.3)) program.stand()
    }
    for (let left = fresh ? 0 : pick(random, FAULT_COUNTS); left > 0; left--) {
      await faults.next()
      await lasting.next()
    }
    if (ending === 'lost link') await lasting.loseLink()
    problems.push(...(await judgeSettled(site, programs, lasting.apart)))
    if (ending === 'failover' && problems.length === 0)
      problems.push(...(await judgeFailover(site, programs)))
    await site.settle()
    const own = [...site.lost, await site.history(null)]
    const stranger = site.stranger === null ? null : await site.history(site.stranger)
    problems.push(...judgeCalls(record, { own, bank: await site.history(BANK), stranger }))
  } catch (error) {
    problems.push((error as Error).message)
  }
  const seconds = site.world.nowMs / 1_000
  await site.end()
  return { problems, drawn: [JSON.stringify(layout), ...faults.log].join('\n'), calls: record, seconds }
}

/** The last phase of the clients' campaign: the old programs and members work as well as fresh ones. */

import { judgeRecovery } from '../../src/distributed/campaign/recovery.ts'
import { memberSurvivors } from '../../src/features/store/lab/campaign/survivors.ts'
import type { ClientProgram } from './clients-programs.ts'
import { type ClientSite, PATIENCE_MS } from './clients-site.ts'

const PAUSE_MS = 100
const BOUNDS = { withinMs: PATIENCE_MS, pauseMs: PAUSE_MS }

/** @param apart - two members that have no link: if one leads, the other cannot follow */
export async function judgeSettled(
  site: ClientSite,
  programs: readonly ClientProgram[],
  apart: readonly string[],
): Promise<string[]> {
  const { world, lab } = site
  const used = programs.flatMap(program => program.stop())
  const problems = await judgeRecovery(world, used, BOUNDS)
  for (const program of programs) program.release()
  const living = site.members.filter(name => site.isUp(name))
  const isCutOff = (name: string): boolean =>
    name !== site.leader && apart.includes(name) && apart.includes(site.leader)
  const members = memberSurvivors(living.map(name => lab.node(name))).map(({ name, use }, at) => ({
    name,
    use: () => isCutOff(living[at]!) || use(),
  }))
  return [...problems, ...(await judgeRecovery(world, members, BOUNDS))]
}

/** Kills the leader, if the store can spare it. No timeout that grew during the faults may delay the programs now. */
export async function judgeFailover(site: ClientSite, programs: readonly ClientProgram[]): Promise<string[]> {
  if (!site.members.every(name => site.isUp(name))) return []
  const { electionMs, memberRoundTripMs, roundTripMs } = site.layout
  // Distant members may split their votes twice. A program then connects and writes.
  const withinMs = 3 * electionMs + 25 * memberRoundTripMs + 12 * Math.max(...Object.values(roundTripMs))
  await site.kill(site.leader)
  const writes = programs.map(one => ({ name: `after a failover, ${one.name}`, use: () => one.put() }))
  return judgeRecovery(site.world, writes, { withinMs, pauseMs: PAUSE_MS })
}

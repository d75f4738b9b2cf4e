/** Measures the effect on clients when one of three members rejoins after missing many changes. */

import type { Arm } from '../../../../tools/bench/harness/harness.ts'
import type { ThroughputResult } from '../../../../tools/bench/harness/loads.ts'
import type { BenchSite } from '../../../../tools/bench/harness/site.ts'
import { median } from '../../../../tools/bench/harness/statistics.ts'
import type { MemberEndpoints } from '../store-end.ts'
import { createMembers } from './members-arms.ts'

export const SHARE = 'commits/s until it has all, of those before'
const SECONDS = 's until it has all'
const CLIENTS = 256
/** One gigabyte of data. */
const FILL = { keys: 250_000, valueBytes: 4_096 } as const
/** Timeout in ms for filling the store, or for a member to catch up. */
const LONG_MS = 300_000
/** Seconds the member stays down. Exceeds the time for which the other members keep history for a lagging member. */
const OUTAGE_SECONDS = 6
/** Baseline duration in seconds. Several are needed, because a snapshot occasionally slows one of them down. */
const BEFORE_SECONDS = 8

export function rejoinArm(site: BenchSite): Arm {
  const { members, caller, endpoints: found } = createMembers(site, 'return')
  const endpoint = found as Extract<MemberEndpoints, { readonly addresses: unknown }>
  let isFilled = false
  const rate = async (seconds = 1): Promise<number> => {
    const request = { ask: 'members', clients: CLIENTS, seconds, warmupSeconds: 0, ...endpoint } as const
    return (await caller.ask<ThroughputResult>(request, LONG_MS)).perSecond
  }
  const run = async (): Promise<Readonly<Record<string, number>>> => {
    if (!isFilled) await caller.ask({ ask: 'fill-members', ...FILL, ...endpoint }, LONG_MS)
    isFilled = true
    const stoppedIndex =
      ((await caller.ask<number>({ ask: 'leader', ...endpoint }, LONG_MS)) + 1) % members.length
    await members[stoppedIndex]!.stop()
    await rate(OUTAGE_SECONDS)
    const before: number[] = []
    while (before.length < BEFORE_SECONDS) before.push(await rate())
    const start = performance.now()
    await members[stoppedIndex]!.start()
    const rates: number[] = []
    do rates.push(await rate())
    while (!(await caller.ask<boolean>({ ask: 'has-all', member: stoppedIndex, ...endpoint }, LONG_MS)))
    const elapsedSeconds = (performance.now() - start) / 1_000
    return { [SHARE]: median(rates) / median(before), [SECONDS]: elapsedSeconds }
  }
  return { name: 'store', title: 'Putnext stores', parts: [...members, caller], run }
}

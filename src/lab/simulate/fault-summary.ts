/** Sums up the faults of a test over its seeds, and describes those that acted on nothing. */
import { createHash } from 'node:crypto'
import { inspect } from 'node:util'
import { counted } from '../../stack/base/text/quantities.ts'
import type { SimFaultEffect } from './fault-effects.ts'
import { DEFAULT_FAULTS, NETWORK_FAULTS } from './options.ts'

/** Most faults that a warning names, and that a summary lists. */
const WARNED_MAX = 12
const LISTED_MAX = 64

interface SummedRun {
  readonly hash: string
  readonly packets: number
  readonly ms: number
  readonly value: unknown
  readonly faults: readonly SimFaultEffect[]
}

interface FaultSum extends Required<SimFaultEffect> {
  /** Number of seeds in which the fault acted. */
  readonly seeds: number
}

const TRAFFIC_HINT =
  'let the hosts exchange packets while the fault is in force: start the work without awaiting it, or sleep before the repair'
const CHANCE_HINT = 'raise the percentage, send more packets, or run more seeds'
const DOWN_HINT = 'restart the host first, or look in its log for the reason why it ended'

/** For each kind: the verb for its effect, the unit of its count, and the remedy if the count is 0. */
const WORDS: Readonly<Record<string, readonly [verb: string, unit: string, hint: string]>> = {
  partition: ['dropped', 'packet', `${TRAFFIC_HINT}. A second partition replaces the first`],
  cut: ['dropped', 'packet', TRAFFIC_HINT],
  impair: ['met', 'packet', TRAFFIC_HINT],
  loss: ['dropped', 'packet', CHANCE_HINT],
  duplicate: ['duplicated', 'packet', CHANCE_HINT],
  reorder: ['reordered', 'packet', CHANCE_HINT],
  corrupt: ['corrupted', 'packet', CHANCE_HINT],
  pause: ['delayed', 'active host', 'let a packet, a timer or a call of run() fall into the pause'],
  clock: ['met', 'running host', 'let time pass while the clock is wrong and the host is up'],
  disk: [
    'met',
    'disk operation',
    'let the node use its disk while the fault is in force, or raise the percentage',
  ],
  workTime: [
    'met',
    'operation',
    'let a host change a file or do background work, or remove the option. Timers and packets are not affected by it',
  ],
  'data-loss': ['met', 'changed file', ''],
}

const wordsOf = (kind: string) => WORDS[kind] ?? (['ended', 'running host', DOWN_HINT] as const)
const siteOf = ({ place, by }: SimFaultEffect): string => `${place} ${by}`

/** Finds the calls whose faults or targets differ between seeds. */
function varyingSites(runs: readonly SummedRun[]): Set<string> {
  const varying = new Set<string>()
  let first: Map<string, string> | undefined
  for (const { faults } of runs) {
    const lists = new Map<string, string>()
    for (const one of faults) lists.set(siteOf(one), `${lists.get(siteOf(one))};${one.kind} ${one.target}`)
    first ??= lists
    for (const site of [...first.keys(), ...lists.keys()])
      if (first.get(site) !== lists.get(site)) varying.add(site)
  }
  return varying
}

/** A call whose targets depend on the seed has one sum for each kind, since a rare target may well meet nothing. */
function sumFaults(runs: readonly SummedRun[], varying: ReadonlySet<string>): FaultSum[] {
  const all = runs.flatMap(({ faults }, run) => faults.map(effect => ({ effect, run })))
  const keyOf = (one: SimFaultEffect): string =>
    `${siteOf(one)} ${one.kind} ${varying.has(siteOf(one)) ? '' : one.target}`
  return [...Map.groupBy(all, ({ effect }) => keyOf(effect)).values()].map(group => {
    const first = group[0]!.effect
    const sum = (key: 'times' | 'count' | 'atRisk' | 'damaged'): number =>
      group.reduce((total, { effect }) => total + (effect[key] ?? 0), 0)
    return {
      ...first,
      target: group.every(({ effect }) => effect.target === first.target) ? first.target : '',
      times: sum('times'),
      count: sum('count'),
      atRisk: sum('atRisk'),
      damaged: sum('damaged'),
      seeds: new Set(group.flatMap(({ effect, run }) => (effect.count > 0 ? run : []))).size,
    }
  })
}

function formatFault({ kind, target, by, place }: SimFaultEffect, name = kind): string {
  const isOfLink = by === 'option' && kind !== 'workTime'
  const link = kind === 'impair' ? 'the option link' : `${kind} of the option link`
  const text = by === 'random' ? `random ${name}` : isOfLink ? link : `${name} ${target}`.trimEnd()
  return place ? `${place}: ${text}` : text
}

function diagnose(sum: FaultSum, name?: string): [text: string, hint: string] {
  const [verb, unit, hint] = wordsOf(sum.kind)
  const subject = formatFault(sum, name)
  if (sum.times === 0)
    return [`${subject} was not injected`, 'await sim.faults(), shorten its "every", or run more seeds']
  return [`${subject} ${verb} no ${unit}`, hint]
}

/** Default or varying `kinds` do not ask for each kind. But crashes must not hide an idle network. */
function diagnoseRandomFaults(sums: readonly FaultSum[], isVarying: boolean): [string, string][] {
  const idle = sums.filter(({ count }) => count === 0)
  if (sums.every(({ times }) => times === 0)) return [diagnose(sums[0]!, 'fault')]
  const isDefault = sums.map(({ kind }) => kind).join() === DEFAULT_FAULTS.join()
  if (!isDefault && !isVarying) return idle.map(sum => diagnose(sum))
  const network = sums.filter(({ kind, times }) => times > 0 && NETWORK_FAULTS.includes(kind))
  if (network.length > 0 && network.every(({ count }) => count === 0))
    return [diagnose({ ...network[0]!, kind: 'impair' }, 'faults of the network')]
  return idle.length < sums.length ? [] : idle.filter(({ times }) => times > 0).map(sum => diagnose(sum))
}

/** Returns a text with a hint for each fault that acted on nothing in all these runs. */
export function unmatchedTexts(runs: readonly SummedRun[]): string[] {
  const varying = varyingSites(runs)
  const diagnostics = [...Map.groupBy(sumFaults(runs, varying), siteOf)].flatMap(([site, sums]) => {
    if (sums[0]!.by === 'random') return diagnoseRandomFaults(sums, varying.has(site))
    const idle = sums.filter(({ count }) => count === 0)
    return varying.has(site) && idle.length < sums.length ? [] : idle.map(sum => diagnose(sum))
  })
  const seeds = runs.length === 1 ? 'in the only seed' : `in any of ${runs.length} seeds`
  const texts = diagnostics.slice(0, WARNED_MAX).map(([text, hint]) => `${text} ${seeds}\n  hint: ${hint}`)
  const more = diagnostics.length - WARNED_MAX
  return more > 0 ? [...texts, `and ${counted(more, 'more fault')} that acted on nothing`] : texts
}

/** Ports and sequence numbers come from the seed, so `hash` differs even between runs in which the same happened. */
function outcomeKey({ ms, packets, faults, value }: SummedRun): string {
  const unabridged = { depth: 8, maxArrayLength: 10_000, maxStringLength: null }
  return createHash('sha1')
    .update(JSON.stringify([ms, packets, faults]) + inspect(value, unabridged))
    .digest('base64')
}

function formatRow(sum: FaultSum, runs: number): string {
  const [verb, unit] = wordsOf(sum.kind)
  const files = `, ${sum.atRisk} at risk, ${sum.damaged} damaged, in ${counted(sum.times, 'power-off')}`
  const times = sum.by === 'option' ? '' : `, injected ${counted(sum.times, 'time')}`
  const effect = `${verb} ${counted(sum.count, unit)}${sum.kind === 'data-loss' ? files : times}`
  return `  ${formatFault(sum)} acted in ${sum.seeds} of ${counted(runs, 'seed')}: ${effect}`
}

/** @param location - the place of the call of `simulate` */
export function formatSummary(runs: readonly SummedRun[], location: string): string {
  const sums = sumFaults(runs, varyingSites(runs))
  const packets = runs.reduce((sum, run) => sum + run.packets, 0)
  const outcomes = counted(new Set(runs.map(outcomeKey)).size, 'different outcome')
  const traces = counted(new Set(runs.map(({ hash }) => hash)).size, 'different trace')
  const more = sums.length - LISTED_MAX
  return [
    `${location || 'simulate'}: ${counted(runs.length, 'seed')}, ${outcomes}, ${traces}, ${counted(packets, 'packet')} carried`,
    ...sums.slice(0, LISTED_MAX).map(sum => formatRow(sum, runs.length)),
    ...(more > 0 ? [`  and ${counted(more, 'more fault')}`] : []),
    ...(sums.length === 0 ? ['  no faults'] : []),
  ].join('\n')
}

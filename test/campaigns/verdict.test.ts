// @module-tag heavy
/** A clean verdict is proof: neither Ethernet nor a limit of Putnext changes a result without a word. */
import { beforeAll, describe, expect, it } from 'vitest'
import type { SimulationReport } from '../../src/lab/sim/lab.ts'
import { seedsOf, sized } from '../support/run-size.ts'
import { HANG_MS } from '../support/until.ts'
import { unexplained } from './verdict-judge.ts'
import { CORNER_LABS, drawLab, incastText, LONG_FLOW, labText } from './verdict-labs.ts'
import {
  ARP_QUEUE,
  BACK_PRESSURE,
  type PlayWith,
  shrinkableSimulator,
  TINY_BUFFERS,
  TINY_LIMITS,
} from './verdict-limits.ts'

let play: PlayWith
beforeAll(async () => {
  play = await shrinkableSimulator()
}, HANG_MS)

const usualRuns = new Map<string, Promise<SimulationReport>>()
function usualRun(text: string): Promise<SimulationReport> {
  if (!usualRuns.has(text)) usualRuns.set(text, play(null, text))
  return usualRuns.get(text)!
}

describe('incast with Ethernet', () => {
  it.each([4, 6] as const)('loses none of 1,000 SYNs that wait for a neighbour, IPv%i', async family => {
    const { flows, verdict } = await play(null, incastText(sized(20, 1_000), 1_000, family))
    expect(flows).toMatchObject([{ flows: 1_000, unfinished: 0, retransmits: 0 }])
    expect(verdict.deviations).toEqual([])
  })
})

describe('a random lab, with and without Ethernet', () => {
  it.each(seedsOf(48))('agrees within what frames and ARP explain, seed %i', async seed => {
    const lab = drawLab(seed)
    const plain = await usualRun(labText(lab, false))
    const framed = await usualRun(labText(lab, true))
    // These labs are small, so they may not even need the verdict as an excuse.
    expect([...plain.verdict.deviations, ...framed.verdict.deviations]).toEqual([])
    expect(unexplained(lab, plain, framed)).toEqual([])
  })

  it('does not agree if the queue for ARP is short', async () => {
    const lab = drawLab(2)
    const framed = await play(ARP_QUEUE, labText(lab, true))
    expect(unexplained(lab, await usualRun(labText(lab, false)), framed)).not.toEqual([])
  })
})

describe('a tiny limit is flagged wherever it changes a result', () => {
  const resultsOf = ({ flows, links }: SimulationReport): string => JSON.stringify([flows, links])
  const labs = [...CORNER_LABS, ...seedsOf(48).map(seed => labText(drawLab(seed), true))]

  it.each(TINY_LIMITS)('$name', { timeout: 10 * HANG_MS }, async limit => {
    let reached = 0
    for (const text of labs) {
      const run = await play(limit, text)
      const usual = await usualRun(text)
      expect(usual.verdict.deviations).toEqual([])
      if (run.verdict.deviations.length > 0) reached++
      else expect(resultsOf(run) === resultsOf(usual), `changed with a clean verdict: ${text}`).toBe(true)
      if (reached === sized(1, labs.length)) break
    }
    expect(reached, 'no lab reaches this limit').toBeGreaterThan(0)
  })
})

it.each(TINY_BUFFERS)('$name is flagged if it holds back a long flow', async limit => {
  const [usual, run] = [await usualRun(LONG_FLOW), await play(limit, LONG_FLOW)]
  expect(run.flows[0]!.received).toBeLessThan(usual.flows[0]!.received! / 2)
  expect([usual, run].map(({ verdict }) => verdict.deviations.map(({ kind }) => kind))).toEqual([[], ['cap']])
})

describe('back-pressure at a tiny queue changes a result no more than frames do', () => {
  it.each(BACK_PRESSURE)('$name', { timeout: 10 * HANG_MS }, async limit => {
    let reached = 0
    for (const lab of seedsOf(48).map(drawLab)) {
      const text = labText(lab, true)
      const [usual, run] = [await usualRun(text), await play(limit, text)]
      if (run.trace !== usual.trace) reached++
      if (run.verdict.deviations.length === 0) expect(unexplained(lab, usual, run), text).toEqual([])
      if (reached === sized(1, Number.POSITIVE_INFINITY)) break
    }
    expect(reached, 'no lab reaches this limit').toBeGreaterThan(0)
  })
})

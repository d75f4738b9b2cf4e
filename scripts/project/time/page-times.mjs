// The saved run of scripts/time-page, and its table in the documents.

import { existsSync, readFileSync } from 'node:fs'

export const PAGE_TIMES = 'docs/benchmarks/page/times.json'

/**
 * @typedef {{ name: string, limitMs: number | null, samplesMs: number[] }} PageTime
 * @typedef {{ machine: import('../../../src/tools/bench/harness/machine.ts').MachineInfo, events: number, times: PageTime[] }} PageRun
 */

/** A limit holds for every try. @param {import('../figures/marks.mjs').Bench} bench @param {PageRun} run */
export function timesTable({ median, digits }, { times }) {
  const rows = times.map(({ name, limitMs, samplesMs }) => {
    const slowest = Math.max(...samplesMs)
    const limit = limitMs === null ? '' : `≤ ${limitMs.toLocaleString('en')}`
    const figures = [median(samplesMs), slowest].map(ms => (ms < 100 ? `${Math.round(ms)}` : digits(ms)))
    return [
      name,
      `${samplesMs.length}`,
      ...figures,
      limitMs !== null && slowest > limitMs ? `**${limit}**` : limit,
    ]
  })
  return { head: ['what', 'tries', 'median ms', 'slowest ms', 'limit'], rows }
}

/** @param {import('../figures/marks.mjs').Bench} bench @returns {string | null} null without a saved run */
export function pageTable(bench) {
  if (!existsSync(PAGE_TIMES)) return null
  /** @type {PageRun} */
  const run = JSON.parse(readFileSync(PAGE_TIMES, 'utf8'))
  const { startedAt, processors, busy } = run.machine
  const where = `${processors} processors${busy ? ' that were busy' : ''}`
  const setting = `[The run](benchmarks/page/times.json) of ${startedAt.slice(0, 10)} had ${run.events.toLocaleString('en')} events, and ${where}.`
  return `${bench.markdownTable(timesTable(bench, run))}\n\n${setting}`
}

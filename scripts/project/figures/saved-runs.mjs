// Reads the runs that scripts/figures has saved: reports, their second takes in `again`, and the scripts' `tables`.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isSameOrigin } from './origin.mjs'
import { PLAN } from './plan.mjs'

/**
 * @typedef {import('./marks.mjs').Bench} Bench
 * @typedef {import('./marks.mjs').Run} Run
 * @typedef {import('./origin.mjs').Origin} Origin
 * @typedef {import('./plan.mjs').Measurement} Measurement
 * @typedef {import('../../../src/tools/bench/report/saved.ts').BenchReport} Report
 * @typedef {Origin & { readonly file: string, readonly report: Report, readonly run: Run }} SavedRun
 * @typedef {SavedRun & { readonly scenario: Run['scenarios'][number], readonly again?: SavedRun | undefined }} Told
 *   A scenario with its run, and with a second run of the same origin.
 * @typedef {Origin & { readonly save: string, readonly output: string }} Printed
 */

export const SAVED = 'docs/benchmarks'
const AGAIN = 'again'

/** @param {string} folder @param {Measurement} one */
export const pathOf = (folder, { save, printsTable }) =>
  join(folder, printsTable ? 'tables' : '', `${save}.json`)

/** @param {string} path */
const read = path => JSON.parse(readFileSync(path, 'utf8'))

/** @param {ReturnType<typeof read>} saved @returns {Origin} */
const originOf = saved => ({
  machine: (saved.result ?? saved).machine,
  installed: saved.installed === true,
  taken: saved.taken,
})

/** @param {string} folder @param {Measurement} one @returns {Origin | undefined} */
export const savedOrigin = (folder, one) =>
  existsSync(pathOf(folder, one)) ? originOf(read(pathOf(folder, one))) : undefined

/** @param {string} folder @returns {Printed[]} */
export const savedTables = (folder = SAVED) =>
  PLAN.filter(one => one.printsTable && existsSync(pathOf(folder, one))).map(one => ({
    ...read(pathOf(folder, one)),
    save: one.save,
  }))

/** @param {Bench} bench @param {string} folder @param {string} inner a folder in it @returns {Map<string, Told>} */
function latestScenarios(bench, folder, inner = '') {
  const names = existsSync(join(folder, inner)) ? readdirSync(join(folder, inner)) : []
  const runs = names
    .filter(name => name.endsWith('.json'))
    .map(name => {
      const saved = read(join(folder, inner, name))
      const report = bench.reportIn(saved, name)
      return { ...originOf(saved), file: join(inner, name), report, run: bench.runOf(report) }
    })
    .sort((a, b) => a.machine.startedAt.localeCompare(b.machine.startedAt))
  return new Map(
    runs.flatMap(one =>
      one.run.scenarios.map(scenario => [`${one.run.kind}/${scenario.name}`, { ...one, scenario }]),
    ),
  )
}

/**
 * Returns every scenario once. If several runs have it, the latest counts.
 * @param {Bench} bench @param {string} folder @returns {Told[]}
 */
export function savedScenarios(bench, folder = SAVED) {
  const seconds = latestScenarios(bench, folder, AGAIN)
  return [...latestScenarios(bench, folder)].map(([key, told]) => {
    const again = seconds.get(key)
    return again !== undefined && isSameOrigin(told, again) ? { ...told, again } : told
  })
}

/** @param {readonly SavedRun[]} saved @param {string} date in ISO 8601 format @returns {string[]} files of the runs that began earlier */
export function runsBefore(saved, date) {
  const old = saved.filter(({ machine }) => Date.parse(machine.startedAt) < Date.parse(date))
  return [...new Set(old.map(({ file }) => file))]
}

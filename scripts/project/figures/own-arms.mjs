// Makes an installed copy of Putnext run its benchmarks without the rivals. scripts/check-speed compares Putnext only
// with itself, so the rivals would only cost time. No release has an option for this, so the copy is edited.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** @typedef {{ arms: readonly { name: string }[], demands: readonly { arm: string, figure: string }[] }} Scenario */

/** The first line of the function through which the scenarios run, in scenario-run.ts. */
const ENTRY = /^async function reportScenarios\(kind, scenarios, .*\) \{$/m

/**
 * Keeps the arms that a demand is about. Their figures get a limit that always holds, so the report still names them.
 * The copy gets the text of this function, so it must use nothing else of this file.
 * @param {Scenario} scenario @returns {Scenario}
 */
function keepOwnArms(scenario) {
  const demands = scenario.demands
    .filter(({ arm }) => arm !== 'ceiling')
    .map(({ arm, figure }) => ({ arm, figure, limit: { atLeast: 0 } }))
  if (demands.length === 0) return scenario
  const arms = scenario.arms.filter(({ name }) => demands.some(({ arm }) => arm === name))
  return { ...scenario, arms, demands }
}

/** @param {string} root of an installed copy @throws if its benchmarks have no such function */
export function dropRivals(root) {
  const chunks = join(root, 'dist/chunks')
  for (const name of readdirSync(chunks).filter(name => name.endsWith('.js'))) {
    const code = readFileSync(join(chunks, name), 'utf8')
    if (!ENTRY.test(code)) continue
    const edited = code.replace(ENTRY, line => `${line} scenarios = scenarios.map(${keepOwnArms});`)
    return writeFileSync(join(chunks, name), edited)
  }
  throw new Error(`no file in ${chunks} has the function reportScenarios: adapt ENTRY in own-arms.mjs`)
}

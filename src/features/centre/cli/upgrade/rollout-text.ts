/** The texts of the `putnext upgrade` commands. */

import { printable } from '../../../../stack/base/text/printable.ts'
import { counted, isoTime } from '../../../../stack/base/text/quantities.ts'
import { tableText } from '../../../../stack/base/text/table.ts'
import { shortId } from '../../service/config/approvals.ts'
import type { PackageStatus, UpgradeStatus, UpgradeSummary } from '../../service/upgrade/answers.ts'
import { namesText } from '../../service/upgrade/upgrade.ts'

/** Most nodes that a line names, and most lines for nodes that do not answer, without `--all`. */
const NAMES_MAX = 5

function changeText({ name, from, to, state }: UpgradeSummary): string {
  if (from === null && state === 'stored') return `${name} ${to}`
  return `${name} ${from ?? 'as installed'} -> ${to ?? 'as installed'}`
}

export function stageText({ state, stage, reached, expected, reason }: UpgradeSummary): string {
  if (state === 'going-back') return printable(`going back: ${reason}`)
  return stage === 0
    ? 'starting'
    : `stage ${stage} of 3, ${reached} of ${counted(Math.max(reached, expected), 'node')}`
}

function resultText(upgrade: UpgradeSummary): string {
  const { state, stage, reached, expected, first, lost, reason, waiting } = upgrade
  const missing = lost.length === 0 ? '' : `; not back: ${lost.join(', ')}`
  const untried = upgrade.hadCalls === false ? '; no node had any call, so no error rate was compared' : ''
  if (state === 'stored') return 'stored; no node uses it yet'
  if (state === 'done') return `done on ${counted(reached, 'node')}${missing}${untried}`
  if (state !== 'taken-back') return stageText(upgrade) + (waiting === null ? '' : `; ${waiting}`)
  if (reached === 0) return `rolled back before any node had it: ${reason}`
  const names = reached <= NAMES_MAX ? ` (${first.join(', ')})` : ''
  return `rolled back in stage ${stage}, after ${reached} of ${counted(expected, 'node')}${names}: ${reason}`
}

export const upgradeText = (upgrade: UpgradeSummary): string =>
  printable(`${changeText(upgrade)}: ${resultText(upgrade)}`)

export function historyText(history: readonly UpgradeSummary[], width: number): string {
  if (history.length === 0) return 'no upgrades yet'
  const rows = history.map(upgrade => [
    String(upgrade.id),
    isoTime(upgrade.startedMs),
    upgrade.by + (upgrade.approvedBy === null ? '' : ` and ${upgrade.approvedBy}`),
    changeText(upgrade),
    resultText(upgrade),
  ])
  return tableText(
    [['ID', 'STARTED', 'BY', 'PACKAGE', 'RESULT'], ...rows.map(row => row.map(printable))],
    width,
  )
}

function packageRows({ name, version, groups }: PackageStatus, max: number): string[][] {
  if (groups.length === 0) return version === null ? [] : [[name, version, '0', 'no node uses it']]
  const [known, unknown]: [string[][], string[][]] = [[], []]
  for (const { runs, assigned, nodes, unknownSinceMs } of groups) {
    const due = assigned === null || assigned === runs ? '' : `; is to run ${assigned}`
    if (nodes.length > 0)
      known.push([name, runs ?? 'none', String(nodes.length), namesText(nodes, max) + due])
    const unresponsive = Object.entries(unknownSinceMs)
    const last = `, when it ran ${runs ?? 'none'}${due}`
    for (const [node, ms] of unresponsive.slice(0, max))
      unknown.push([name, 'unknown', '1', `${node}: unknown since ${isoTime(ms)}${last}`])
    if (unresponsive.length > max)
      unknown.push([name, 'unknown', String(unresponsive.length - max), 'further nodes; --all lists them'])
  }
  return [...known, ...unknown]
}

export function statusText(
  { upgrade, packages, proposals }: UpgradeStatus,
  namesAll: boolean,
  width: number,
): string {
  const rows = packages
    .flatMap(one => packageRows(one, namesAll ? Infinity : NAMES_MAX))
    .map(row => row.map(printable))
  return [
    rows.length === 0
      ? 'no packages and no nodes'
      : tableText([['PACKAGE', 'VERSION', 'NODES', ''], ...rows], width),
    ...(upgrade === null ? [] : [`upgrade ${upgrade.id}, ${upgradeText(upgrade)}`]),
    ...proposals.map(({ id, by, lines }) =>
      printable(`proposal ${shortId(id)} of ${by} waits for approval: ${lines.join('; ')}`),
    ),
  ].join('\n')
}

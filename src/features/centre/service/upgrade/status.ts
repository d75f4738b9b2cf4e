/** Reports which nodes run which version, and what is not as it should be. */
import { counted } from '../../../../stack/base/text/quantities.ts'
import type { Release } from '../protocol/messages.ts'
import type { KnownNode } from '../server/parts.ts'
import type { PackageStatus, VersionGroup } from './answers.ts'
import { PUTNEXT, type UpgradeFleet } from './fleet.ts'
import type { UpgradeLedger } from './ledger.ts'
import type { UpgradeRunner } from './runner.ts'
import { namesText } from './upgrade.ts'

/** Time for which an upgrade that was rolled back counts as a problem, in ms. */
const ROLLED_BACK_MS = 24 * 3_600_000
const DIGEST_DIGITS = 12

export interface UpgradeState {
  readonly ledger: UpgradeLedger
  readonly fleet: UpgradeFleet
  readonly runner: UpgradeRunner
}

const digestOn = ({ report: { packages } }: KnownNode, name: string): string | null =>
  Object.hasOwn(packages, name) ? packages[name]! : null

/** Names the version that a node reported. One that the centre no longer has is named by its digest. */
function versionOn(node: KnownNode, name: string, releases: readonly Release[]): string | null {
  const digest = digestOn(node, name)
  if (digest === null) return name === PUTNEXT ? `${node.report.version} (installed)` : null
  return (
    releases.find(release => release.digest === digest)?.version ?? `sha256:${digest.slice(0, DIGEST_DIGITS)}`
  )
}

/** @param answered - the nodes that have reported just now */
export function packageStatuses(
  { ledger, fleet, runner }: UpgradeState,
  answered: ReadonlySet<string>,
): PackageStatus[] {
  const { packages, releases } = ledger
  return [...new Set([...packages.keys(), PUTNEXT])].sort().map(name => {
    const groups = new Map<string, VersionGroup>()
    for (const node of fleet.nodesWith(name).sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const runs = versionOn(node, name, releases)
      const assigned = runner.releaseFor(node.name, name)?.version ?? null
      const key = `${runs} ${assigned}`
      const group = groups.get(key) ?? { runs, assigned, nodes: [], unknownSinceMs: {} }
      groups.set(key, group)
      if (answered.has(node.name)) group.nodes.push(node.name)
      else group.unknownSinceMs[node.name] = node.reportedMs
    }
    const { kind = 'putnext', current, previous } = packages.get(name) ?? {}
    return {
      name,
      kind,
      version: current?.version ?? null,
      previous: previous?.version ?? null,
      groups: [...groups.values()],
    }
  })
}

export function upgradeProblems({ ledger, fleet, runner }: UpgradeState, wallMs: number): string[] {
  const problems: string[] = []
  const { summary, saveFailure: stuck } = runner
  if (stuck !== null)
    problems.push(`the upgrade cannot store its next step: ${stuck}; see "putnext cluster status"`)
  const isRecent = wallMs - (summary?.endedMs ?? wallMs) < ROLLED_BACK_MS
  if (summary?.reason != null && isRecent) {
    const verb = summary.state === 'going-back' ? 'is going back' : 'was taken back'
    problems.push(`the upgrade of ${summary.name} ${verb}: ${summary.reason}; see "putnext upgrade status"`)
  }
  for (const [name, { current }] of ledger.packages) {
    if (name === ledger.running?.name) continue
    const behind = fleet.nodesWith(name).filter(node => digestOn(node, name) !== (current?.digest ?? null))
    if (behind.length === 0) continue
    const names = namesText(behind.map(node => node.name))
    problems.push(
      `${name} is not known to be up to date on ${counted(behind.length, 'node')} (${names}); see "putnext upgrade status"`,
    )
  }
  return problems
}

/** Chooses the nodes that get a package next. */
import { type CallCounts, type PackageUser, sumOf, type UpgradeBatch } from './upgrade.ts'

/** Share of the nodes in the second stage, which has at least two. */
const SECOND_STAGE_SHARE = 0.02
/** Largest share of the nodes with one role that restart together. */
const ROLE_SHARE = 0.25
/** Most nodes of a batch, so that their baselines fit into one value of the store. */
export const BATCH_NODES_MAX = 5_000
/** Services on which the upgrade itself depends. Their nodes come last, and one at a time. */
const CRITICAL_SERVICES = ['store', 'centre']
/** With a state machine's name, the role of its members. They need a majority, so they are treated in the same way. */
export const MACHINE_ROLE = 'stateMachines.'

const isCriticalRole = (role: string): boolean =>
  CRITICAL_SERVICES.includes(role) || role.startsWith(MACHINE_ROLE)
export const criticalRolesOf = ({ roles }: PackageUser): string[] => roles.filter(isCriticalRole)
export const isCritical = ({ roles }: PackageUser): boolean => roles.some(isCriticalRole)

/** The calls of the store and of the centres are left out: they would outnumber those of a quiet service. */
export const fleetBaseline = (nodes: readonly PackageUser[]): CallCounts =>
  sumOf(
    nodes
      .filter(node => node.isPresent && !CRITICAL_SERVICES.some(role => node.roles.includes(role)))
      .map(({ health }) => health),
  )

/** A healthy node that has calls shows the most about a package, so it comes first. */
const rankOf = ({ health }: PackageUser): number =>
  health.problems.length > 0 ? 2 : health.calls > 0 ? 0 : 1

/**
 * @param waiting - the nodes that can get the package now; at least one
 * @param present - all present nodes that use the package
 */
export function chooseBatch(
  stage: UpgradeBatch['stage'],
  waiting: readonly PackageUser[],
  present: readonly PackageUser[],
  isAllAtOnce: boolean,
): PackageUser[] {
  const ordered = waiting.toSorted((a, b) => rankOf(a) - rankOf(b) || (a.name < b.name ? -1 : 1))
  const ordinary = ordered.filter(node => !isCritical(node))
  if (ordinary.length === 0) return ordered.slice(0, 1)
  if (isAllAtOnce) return ordinary.slice(0, BATCH_NODES_MAX)

  const share = stage === 2 ? SECOND_STAGE_SHARE : ROLE_SHARE
  const size = stage === 1 ? 1 : Math.min(BATCH_NODES_MAX, Math.max(2, Math.ceil(present.length * share)))
  const quotaByRole = new Map<string, number>()
  for (const { roles } of present)
    for (const role of roles) quotaByRole.set(role, (quotaByRole.get(role) ?? 0) + ROLE_SHARE)
  const batch: PackageUser[] = []
  for (const node of ordinary) {
    if (!node.roles.every(role => quotaByRole.get(role)! > 0)) continue
    for (const role of node.roles) quotaByRole.set(role, quotaByRole.get(role)! - 1)
    if (batch.push(node) === size) break
  }
  return batch
}

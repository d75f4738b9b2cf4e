/** What must hold of sites that commit together, and their names in the runs that are told. */
import { type SiteSet, sitesOf } from '../../../src/distributed/store/commit/sites.ts'

export const nameOf = (site: number): string => 'ABCDE'[site]!
export const setName = (set: SiteSet): string => [...sitesOf(set)].map(nameOf).join('')

interface Decider {
  readonly votesYes: boolean
}

/** Agreement, validity, stability. @param phaseOf - `committed` and `aborted` are decisions */
export function problemOf<S extends Decider>(
  phaseOf: (site: S) => string,
  sites: readonly S[],
  before: readonly S[],
): string | null {
  const phases = sites.map(phaseOf)
  const isCommitted = phases.includes('committed')
  if (isCommitted && phases.includes('aborted')) return 'one site commits, another one aborts'
  if (isCommitted && sites.some(({ votesYes }) => !votesYes)) return 'committed in spite of a no'
  const isUnstable = before.some((site, at) => {
    const phase = phaseOf(site)
    return (phase === 'committed' || phase === 'aborted') && phase !== phases[at]
  })
  return isUnstable ? 'a site changes its decision' : null
}

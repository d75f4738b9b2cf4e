/** Finds `impair` events that drop values of their link. They work, but read as if they only added some. */
import { impairForDisplay, overlayImpair } from '../../../stack/module/impair/impair-keys.ts'
import type { LabDiagnostic } from '../../topology/diagnostics.ts'
import type { LabInput } from '../../topology/schema.ts'
import { findLink, type Topology } from '../../topology/topology.ts'
import { impairOf } from '../impairments.ts'

/** @param topology - as expanded from `input`, without diagnostics */
export function droppedByEvents(input: LabInput, topology: Topology): LabDiagnostic[] {
  const paths = (input.events ?? []).flatMap((event, i) =>
    Object.keys(event).map(when => ['events', i, when]),
  )
  return (topology.events ?? []).flatMap(({ action, targets, options }, i) => {
    if (action !== 'impair' || 'keep' in options) return []
    const link = findLink(topology, targets[0]!)
    if (link === undefined) return []
    const dropped = link.ends
      .filter(({ node }) => node === (options['from'] ?? node))
      .flatMap(({ node }) =>
        Object.keys(impairForDisplay(overlayImpair<Record<string, unknown>>(impairOf(link, node), options))),
      )
      .filter(key => !(key in options))
    if (dropped.length === 0) return []
    const message = `impair replaces all values, so ${link.name} loses its ${[...new Set(dropped)].join(', ')}; add keep=yes, or name them too`
    return [{ path: paths[i]!, message }]
  })
}

/** The capabilities of the lab that a timeline shows. An outline has only the mode, since recordings store it. */

import { capabilitiesOf, type LabCapabilities, type LabMode } from '../../lab/topology/mode.ts'
import type { Outline, OutlineNode } from '../../node/watch/entries.ts'

/** False for one node that shows itself. */
export const isLab = (outline: Outline): outline is Outline & { readonly mode: LabMode } =>
  outline.mode !== 'node'

/** A node that shows itself is watched as one of a lab in one process is. */
export const capabilitiesOfOutline = (outline: Outline): LabCapabilities =>
  capabilitiesOf(isLab(outline) ? outline : { mode: 'inproc' })

/** Whether a node is the kernel, which has no plumbing and reports no packets. */
export const isKernelNode = (outline: Outline, { kind }: Pick<OutlineNode, 'kind'>): boolean =>
  kind === 'linux' && capabilitiesOfOutline(outline).hasNamespaces

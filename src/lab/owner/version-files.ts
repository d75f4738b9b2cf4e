/** The files in which a lab's nodes note the versions of signed code. They lie beside the lab's file. */
import { rmSync } from 'node:fs'
import type { Topology } from '../topology/topology.ts'

/** Only for a lab with a random name, since their names contain it. */
export function removeVersionFiles({ nodes }: Topology): void {
  for (const { signing } of nodes)
    if (signing?.versions !== undefined) rmSync(signing.versions, { force: true })
}

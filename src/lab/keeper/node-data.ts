/** The data that the nodes of a renamed lab keep outside the lab's folder, such as a store's. */
import { rmSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import type { Topology } from '../topology/topology.ts'

const textsIn = (value: unknown): string[] =>
  typeof value === 'string' ? [value] : Object.values(value ?? {}).flatMap(textsIn)

/** Only for a lab with a random name: it removes each folder `NODE.LAB` that the node's settings name. */
export function removeNodeData({ name: lab, nodes }: Topology): void {
  for (const node of nodes) {
    const folders = textsIn(node).flatMap(path => {
      const parts = path.split(/(?=[/\\])/)
      const at = parts.findIndex(part => part.slice(1) === `${node.name}.${lab}`)
      return at < 0 || !isAbsolute(path) ? [] : parts.slice(0, at + 1).join('')
    })
    for (const folder of folders) rmSync(folder, { recursive: true, force: true })
    if (node.signing?.versions !== undefined) rmSync(node.signing.versions, { force: true })
  }
}

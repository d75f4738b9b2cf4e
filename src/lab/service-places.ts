/** Where the services of a lab's nodes keep their files: the file of a node is written elsewhere than the lab's, so paths are made whole. */

import { resolve } from 'node:path'
import { DECLARED } from '../node/config-services.ts'
import type { LabMode, LabNode } from './topology.ts'

/** Each node has a folder of its own in these directories, named as the node. */
const OWN_FOLDERS = DECLARED.filter(([, service]) => service.hasOwnDirectory).map(([name]) => name)

/** Services whose entries name files of a user's. */
export const WITH_FILES = ['programs', 'own']

type Options = Readonly<Record<string, unknown>>

const isMap = (value: unknown): value is Options => typeof value === 'object' && value !== null

function inPlace(options: Options, base: string, ...below: string[]): Options {
  const { directory } = options
  return typeof directory === 'string'
    ? { ...options, directory: resolve(base, directory, ...below) }
    : options
}

/** All nodes may serve the same files. In virtual time every node has a disk of its own for the rest. */
export function withPlaces(node: LabNode, mode: LabMode, base = '.'): LabNode {
  const services = { ...node.services }
  const { files, nfs } = services
  if (isMap(files)) services['files'] = inPlace(files, base)
  if (isMap(nfs) && isMap(nfs['exports'])) {
    const exports = Object.entries(nfs['exports']).map(([name, given]) => [
      name,
      isMap(given) ? inPlace(given, base) : given,
    ])
    services['nfs'] = { ...nfs, exports: Object.fromEntries(exports) }
  }
  for (const name of mode === 'sim' ? [] : OWN_FOLDERS) {
    const given = services[name]
    if (isMap(given)) services[name] = inPlace(given, base, node.name)
  }
  return { ...node, services }
}

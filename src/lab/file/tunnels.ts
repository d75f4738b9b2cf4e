/** The key `wireguard` of a lab's node: one more link. The topology holds only the path, since the file has a private key. */
import { resolve } from 'node:path'
import { readLinkConf } from '../../node/links/wireguard-link.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { LabMode } from '../topology/mode.ts'
import type { LabNode } from '../topology/topology.ts'

/**
 * Checks a node's `.conf` file.
 * @param directory - base for a relative path
 * @returns its absolute path
 * @throws StackError `ERR_BAD_CONFIG`, `ERR_NOT_FOUND`, `ERR_ACCESS`
 */
export function tunnelFileOf(node: LabNode, file: string, directory: string, mode: LabMode): string {
  if (node.kind !== 'stack') throw new StackError('ERR_BAD_CONFIG', 'wireguard is for nodes of kind stack')
  if (mode === 'sim')
    throw new StackError('ERR_BAD_CONFIG', "a simulation has none of the host's sockets for WireGuard", {
      hint: 'use mode inproc or netns',
    })
  readLinkConf({ file, addresses: [] }, directory)
  return resolve(directory, file)
}

/** Finds the node that a caller of a lab names, with its addresses and its control port. */

import { isIP } from 'node:net'
import { NoSuchNode } from '../../node/base/find-node.ts'
import { ControlClient } from '../../node/control/client.ts'
import { formerHostHint } from '../../stack/base/address/former-names.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { cidrAddress } from '../topology/addressing.ts'
import { isKernelHost } from '../topology/is-kernel-host.ts'
import { findLink, type LabNode, type Topology } from '../topology/topology.ts'
import type { LabHandle } from './lab-handle.ts'

/** @throws StackError `ERR_NOT_FOUND` */
export function namedNode(
  { name: lab, topology }: Pick<LabHandle, 'name' | 'topology'>,
  name: string,
): LabNode {
  const node = topology.nodes.find(one => one.name === name)
  if (node !== undefined) return node
  const ends = findLink(topology, name)?.ends.map(end => end.node)
  const known = topology.nodes.map(one => one.name)
  throw new NoSuchNode(`the lab ${lab} has no node ${name}`, {
    hint: ends
      ? `that is a link; name a node at its end: ${ends.join(', ')}`
      : (formerHostHint(name, one => known.includes(one)) ?? didYouMean(name, known)),
  })
}

/**
 * @param call - the name of the call that needs the stack
 * @throws StackError `ERR_NOT_SUPPORTED` for a kernel host in a namespace
 */
export function stackOf(lab: LabHandle, name: string, call: string): ControlClient {
  if (isKernelHost(lab.topology, namedNode(lab, name).name))
    throw new StackError('ERR_NOT_SUPPORTED', `${name} is a kernel host, and ${call} needs a stack`, {
      hint: `name another node, or remove "kind: linux" from ${name}`,
    })
  return new ControlClient(lab.directory.socket(name))
}

/** As {@link stackOf}, for a call that gives the stack's sockets to code that runs in real time. */
export function socketsOf(lab: LabHandle, name: string, call: string): ControlClient {
  const control = stackOf(lab, name, call)
  if (lab.topology.mode !== 'sim') return control
  throw new StackError('ERR_NOT_SUPPORTED', `${call} needs real time, and the lab ${lab.name} is simulated`, {
    hint: "start it with the mode 'inproc' or 'netns', or run the program with simulate() of putnext/simulate",
  })
}

/** Without a family, it prefers IPv4. */
function pick(addresses: readonly string[], family: 4 | 6 | undefined, owner: string): string {
  if (family !== undefined && family !== 4 && family !== 6)
    throw new StackError('ERR_BAD_ARGUMENT', 'the family of an address must be 4 or 6')
  const ofFamily = (wanted: number): string | undefined => addresses.find(one => isIP(one) === wanted)
  const address = family === undefined ? (ofFamily(4) ?? ofFamily(6)) : ofFamily(family)
  if (address !== undefined) return address
  throw new StackError(
    'ERR_NOT_FOUND',
    `${owner} has no ${family === undefined ? '' : `IPv${family} `}address`,
  )
}

export const addressOfNode = (topology: Topology, name: string, family?: 4 | 6): string =>
  pick(namedNode({ name: topology.name, topology }, name).addresses.map(cidrAddress), family, name)

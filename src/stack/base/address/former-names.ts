/** Names that a lab's stack had up to 0.7.0, and the edits for a command or call that uses one. */
import { addressesOfHost, SELF_LINK } from './hosts.ts'

export const FORMER_LINK = 'tun0'

/** The loopback, and the streams between a transport and IP. */
const NO_LINK = /^(?:lo$|ip-)/

/** @param links - the names of a node's links @returns nothing for another name, or for a node that is in no lab */
export function formerLinkHint(
  name: string,
  links: readonly string[],
  withoutLinks = SELF_LINK,
): string | undefined {
  if (name !== FORMER_LINK || !links.includes(SELF_LINK) || links.includes(name)) return undefined
  const [first = withoutLinks, ...more] = links.filter(link => link !== SELF_LINK && !NO_LINK.test(link))
  const edit = more.length === 0 ? first : `one of ${[first, ...more].join(', ')}`
  return `a lab's node has no ${FORMER_LINK}: write ${edit} in its place`
}

/** @param isNode - whether the lab has a node of this name @returns nothing unless the name is `NODE.kernel` */
export function formerHostHint(name: string, isNode: (name: string) => boolean): string | undefined {
  const node = /^([^.]+)\.kernel\.?$/i.exec(name)?.[1]
  if (node === undefined || !isNode(node.toLowerCase())) return undefined
  return `a node's programs have its own name and address: write ${node} in place of ${name}`
}

/** As {@link formerHostHint}, for the names in a stack's hosts table. */
export const formerHostHintIn = (
  hosts: Parameters<typeof addressesOfHost>[0],
  name: string,
): string | undefined => formerHostHint(name, node => addressesOfHost(hosts, node).length > 0)

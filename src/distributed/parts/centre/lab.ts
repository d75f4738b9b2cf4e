/** The key `centre` of lab files, which makes the other stacks managed nodes. */
import { resolve } from 'node:path'
import { cidrAddress } from '../../../lab/file/addressing.ts'
import type { Complain } from '../../../lab/file/complaints.ts'
import type { LabInput } from '../../../lab/file/schema.ts'
import type { LabNode } from '../../../lab/file/topology.ts'
import { suggestion } from '../../../stack/base/did-you-mean.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { CENTRE_KEYS_RULE, RAFT_RULE } from '../../store/protocol/port.ts'
import { publicKeyWord } from '../../trust/signatures/minisign.ts'
import { readPublicKey } from '../../trust/signatures/signed-files.ts'

type CentreSettings = Extract<LabInput['centre'], { nodes: unknown }>

/**
 * Gives each managed node the key `centre` of its node file.
 * @param base - directory of the lab file
 */
export function withCentreKeys(
  input: LabInput,
  nodes: readonly LabNode[],
  base: string,
  complain: Complain,
): readonly LabNode[] {
  const given = input.centre ?? []
  const written: Partial<CentreSettings> =
    typeof given === 'string' || Array.isArray(given) ? { nodes: given } : given
  const { nodes: named = [], directory, trusted, ...times } = written
  const centres = [named].flat()
  const address = centres.map(name => addressOf(name, nodes, complain))
  const keys = trusted && { trusted: trusted.map(key => keyOf(key, base, complain)) }
  const withKeys = (node: LabNode): LabNode => {
    const { centre } = node.services
    if (keys === undefined || !centre) return node
    return {
      ...node,
      services: { ...node.services, centre: { ...keys, ...(typeof centre === 'object' ? centre : {}) } },
    }
  }
  return withStoreRules(nodes)
    .map(withKeys)
    .map(given => {
      const node = withBootDefaults(given, { centre: address, ...keys }, key => keyOf(key, base, complain))
      const { centre: isWanted, labels } = input.nodes[node.name] ?? {}
      const isManaged =
        centres.length > 0 && node.kind === 'stack' && (isWanted ?? !centres.includes(node.name))
      if (isManaged) {
        const folder = directory === undefined ? {} : { directory: resolve(base, directory, node.name) }
        return { ...node, centre: { address, labels: labels ?? {}, ...folder, ...keys, ...times } }
      }
      if (isWanted === true || labels !== undefined)
        complain(
          ['nodes', node.name, isWanted === true ? 'centre' : 'labels'],
          centres.length === 0
            ? 'the lab has no centre: write "centre: NODE" at the top level of the lab file'
            : `${node.name} does not follow the centre: only a stack can, and a centre only with "centre: true"`,
        )
      return node
    })
}

/** Under `trust`, the stores of a lab with centres admit them to their keys, and only each other as members. */
function withStoreRules(nodes: readonly LabNode[]): readonly LabNode[] {
  if (!nodes.some(({ services }) => services['centre'])) return nodes
  const having = (...names: string[]): string[] =>
    nodes.flatMap(({ name, services }) => (names.some(one => services[one]) ? `node:${name}` : []))
  // The authority changes passwords.
  const rules = {
    [CENTRE_KEYS_RULE]: ['group:root', ...having('centre', 'authority')],
    [RAFT_RULE]: having('store'),
  }
  return nodes.map(node =>
    node.trust && node.services['store']
      ? { ...node, trust: { ...node.trust, allow: { ...rules, ...node.trust.allow } } }
      : node,
  )
}

/** Machines that boot from a node follow the lab's centre, unless `services.boot` names another. */
function withBootDefaults(node: LabNode, defaults: object, readKey: (key: string) => string): LabNode {
  const { boot } = node.services
  if (typeof boot !== 'object' || boot === null) return node
  const own =
    boot['trusted'] === undefined ? {} : { trusted: [boot['trusted']].flat().map(String).map(readKey) }
  return { ...node, services: { ...node.services, boot: { ...defaults, ...boot, ...own } } }
}

/** Text that cannot be a node's name is the address of a centre outside the lab. */
function addressOf(name: string, nodes: readonly LabNode[], complain: Complain): string {
  const node = nodes.find(each => each.name === name)
  if (node === undefined) {
    const names = nodes.map(each => each.name)
    if (!/[.:]/.test(name)) complain(['centre'], `there is no node ${name}${suggestion(name, names)}`)
    return name
  }
  const { centre } = node.services
  if (!centre) complain(['centre'], `${name} has no centre: add centre: true to its services`)
  const address = cidrAddress(node.addresses[0] ?? name)
  const port = typeof centre === 'object' ? centre['port'] : undefined
  return port === undefined ? address : `${address.includes(':') ? `[${address}]` : address}:${port}`
}

function keyOf(key: string, base: string, complain: Complain): string {
  try {
    return publicKeyWord(readPublicKey(key, base))
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    complain(['centre', 'trusted'], error.message)
    return key
  }
}

/** Lists running nodes and labs, for shell completion and hints. */

import { knownLabs, LabDirectory } from '../../lab/state/lab-directory.ts'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import { findLink, type Topology } from '../../lab/topology/topology.ts'
import { knownNodes } from '../../node/base/find-node.ts'
import { stateDirectory } from '../../node/base/state-dir.ts'
import type { NamesKind, TypedLine } from './command.ts'

type Environment = Readonly<Record<string, string | undefined>>

const KINDS: Readonly<Record<NamesKind, (env: Environment) => string[]>> = {
  labs: env => knownLabs(stateDirectory(env)),
  nodes: env => withBareNames(knownNodes(env)),
  'lab-nodes': env => labNodes(stateDirectory(env)),
}

/** The names of the nodes or labs that are running. */
export const runningNames = (kind: NamesKind, env: Environment): string[] => KINDS[kind](env)

/**
 * Lists lab nodes, including kernel hosts, which have no control socket. Omits single-process labs, because they have
 * no namespaces or logs.
 */
function labNodes(state: string): string[] {
  const all = knownLabs(state).flatMap(lab => {
    const topology = new LabDirectory(lab, state).readTopology()
    if (topology === null) return []
    const { hasNamespaces } = capabilitiesOf(topology)
    return topology.nodes.map(({ name }) => ({ name: `${lab}/${name}`, hasNamespaces }))
  })
  const offered = all.filter(({ hasNamespaces }) => hasNamespaces).map(({ name }) => name)
  return withBareNames(
    offered,
    all.map(({ name }) => name),
  )
}

function topologies(env: Environment, lab?: string): Topology[] {
  const state = stateDirectory(env)
  const labs = knownLabs(state).filter(name => name === (lab ?? name))
  return labs.flatMap(name => new LabDirectory(name, state).readTopology() ?? [])
}

/** The links or nodes of all labs, or of one. Nodes that are stopped are included. */
export function namesInLabs(kind: 'links' | 'nodes', env: Environment, lab?: string): string[] {
  return withBareNames(
    topologies(env, lab).flatMap(one => one[kind].map(({ name }) => `${one.name}/${name}`)),
  )
}

/** The host names that the node in the first argument knows: the other nodes of its lab. */
export function peerNames({ positionals: [word = ''], env }: TypedLine): string[] {
  const labs = topologies(env, labOf(word)).map(({ nodes }) => nodes.map(({ name }) => name))
  return labs.flatMap(names =>
    names.includes(bareName(word)) ? names.filter(name => name !== bareName(word)) : [],
  )
}

/** The nodes at the ends of a link. @param word - `LINK` or `LAB/LINK` */
export function linkEnds(word: string, env: Environment): string[] {
  const labs = topologies(env, labOf(word))
  return labs.flatMap(topology => findLink(topology, bareName(word))?.ends.map(({ node }) => node) ?? [])
}

/** The names that a lab's node has for its links, such as `eth0`. */
export function interfacesOf(lab: string, node: string, env: Environment): string[] {
  const ends = topologies(env, lab).flatMap(({ links }) => links.flatMap(link => link.ends))
  return ends.flatMap(end => (end.node === node ? end.interface : []))
}

const labOf = (name: string): string | undefined => /^([^/]*)\//.exec(name)?.[1]
const bareName = (name: string): string => name.slice(name.indexOf('/') + 1)

/**
 * Adds the bare name of each lab node, if it is unambiguous.
 * @param full - names such as `n1` and `LAB/n1`
 * @param all - the names among which a bare name must be unique
 */
function withBareNames(full: readonly string[], all = full): string[] {
  const times = new Map<string, number>()
  for (const name of all.map(bareName)) times.set(name, (times.get(name) ?? 0) + 1)
  return [...new Set([...full, ...full.map(bareName).filter(name => times.get(name) === 1)])].sort()
}

/** Resolves a word on a command line: a lab by its name or its file, or a node or a link of a lab. */
import { existsSync } from 'node:fs'
import { NoSuchLab } from '../../node/base/find-node.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import {
  describeLinkChoices,
  describeMissingLink,
  findLink,
  linksOf,
  nodeIndex,
  type Topology,
} from '../topology/topology.ts'
import { knownLabs, LabDirectory } from './lab-directory.ts'

function looksLikeFile(word: string): boolean {
  return word.includes('/') || /\.ya?ml$/.test(word)
}

/** @param word - a lab's name, such as `pair`, or the path of a lab file */
export async function resolveLabName(features: Features, word: string): Promise<string> {
  if (!looksLikeFile(word) || !existsSync(word)) return word
  // Loading what reads a lab file takes longer than most commands do.
  const { readLab } = await import('../file/lab-file.ts')
  return readLab(features, word).name
}

export interface LabTarget {
  readonly lab: string
  readonly name: string
}

/**
 * @param word - `LAB/NAME`, or `NAME` if only one lab has it
 * @param namesIn - returns a lab's names
 * @param hasAlias - whether a lab also accepts a name that `namesIn` does not list
 * @throws StackError `ERR_NOT_FOUND`, listing the existing names
 */
function resolve(
  word: string,
  noun: string,
  namesIn: (topology: Topology) => string[],
  state?: string,
  hasAlias: (topology: Topology, name: string) => boolean = () => false,
): LabTarget {
  const slash = word.indexOf('/')
  const name = word.slice(slash + 1)
  const labs = slash < 0 ? knownLabs(state) : [word.slice(0, slash)]
  const topologies = labs.flatMap(lab => new LabDirectory(lab, state).readTopology() ?? [])
  const known = topologies.flatMap(topology => {
    const names = new Set([...namesIn(topology), ...(hasAlias(topology, name) ? [name] : [])])
    return [...names].map(one => ({ lab: topology.name, name: one }))
  })
  const found = known.filter(one => one.name === name)
  if (found.length === 1) return found[0]!
  if (found.length > 1) {
    throw new StackError('ERR_NOT_FOUND', `more than one lab has a ${noun} ${name}`, {
      hint: `choose one: ${found.map(one => `${one.lab}/${one.name}`).join(', ')}`,
    })
  }
  if (noun === 'link' && labs.includes(word))
    throw new StackError('ERR_NOT_FOUND', `${word} is a lab, not a link`, {
      hint: `name a lab with --lab ${word}`,
    })
  if (noun === 'link') refuseNodesForLink(topologies, word, name)
  throw new NoSuchLab(`no lab that is up has a ${noun} ${word}`, {
    hint:
      known.length === 0
        ? 'bring a lab up with: putnext lab up FILE'
        : didYouMean(name, [...new Set(known.map(one => one.name))]),
  })
}

/** @throws StackError `ERR_NOT_FOUND` if `name` is one node, or two nodes without exactly one link between them */
function refuseNodesForLink(topologies: readonly Topology[], word: string, name: string): void {
  const problem = [describeLinkChoices, describeMissingLink]
    .flatMap(describe => topologies.map(topology => describe(topology, name)))
    .find(Boolean)
  if (problem) throw new StackError('ERR_NOT_FOUND', `${word}: ${problem}`)
  const topology = topologies.find(one => nodeIndex(one, name) >= 0)
  if (topology === undefined) return
  const example = linksOf(topology, name).find(({ kind }) => kind === 'pair')
  throw new StackError('ERR_NOT_FOUND', `${word} is a node, not a link`, {
    hint: `write a link as A--B${example === undefined ? '' : `, such as ${example.name}`}`,
  })
}

/** @throws StackError `ERR_NOT_FOUND` */
export function resolveLabNode(
  word: string,
  state?: string,
  isOther?: (topology: Topology, name: string) => boolean,
): LabTarget {
  return resolve(word, 'node', topology => topology.nodes.map(node => node.name), state, isOther)
}

/**
 * Accepts the names that {@link findLink} does.
 * @param isOther - whether a lab accepts the name as something else
 * @throws StackError `ERR_NOT_FOUND`
 */
export function resolveLabLink(
  word: string,
  state?: string,
  isOther: (topology: Topology, name: string) => boolean = () => false,
): LabTarget {
  const names = (topology: Topology): string[] => topology.links.map(link => link.name)
  return resolve(
    word,
    'link',
    names,
    state,
    (topology, name) => findLink(topology, name) !== undefined || isOther(topology, name),
  )
}

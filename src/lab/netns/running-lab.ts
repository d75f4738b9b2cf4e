/** A lab that is up in namespaces, opened by name. Gives access to its journal, location and state. */

import { dirname } from 'node:path'
import { NoSuchLab, NoSuchNode } from '../../node/base/find-node.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { netnsPath } from '../../stack/host/namespace.ts'
import { LinkControl } from '../../stack/host/netlink/links.ts'
import type { Shim } from '../../stack/host/shim.ts'
import {
  type JournalEntry,
  type JournalSummary,
  LabJournal,
  type ProcessRecord,
  readSummary,
} from '../state/journal.ts'
import { knownLabs, LabDirectory } from '../state/lab-directory.ts'
import { isAlive, labMark } from '../state/marks.ts'
import { incarnationOf, stateOfIncarnation } from '../state/node-incarnation.ts'
import { isSpread } from '../topology/placement.ts'
import {
  findLink,
  isInOneProcess,
  type LabLink,
  type LabNode,
  namespaceName,
  type Topology,
} from '../topology/topology.ts'
import type { NamespaceSite } from './namespaces.ts'
import type { LabProcessContext } from './node-process.ts'

/**
 * A handle to a lab that is already running in network namespaces. The constructor finds the lab by name. Pass the
 * handle to functions such as `labStatus` and `pauseNode`.
 */
export class RunningLab {
  readonly features: Features
  readonly directory: LabDirectory
  readonly topology: Topology
  readonly site: NamespaceSite

  /**
   * Opens the running lab with this name.
   * @param state - overrides the state directory
   * @param mayBeComing - for the steps of `lab up` that follow the links
   * @throws StackError `ERR_NOT_FOUND` if there is no such lab, `ERR_BUSY` if it is not completely up,
   * `ERR_NOT_SUPPORTED` if it runs in one process or on other machines
   */
  constructor(features: Features, name: string, shim: Shim, state?: string, mayBeComing = false) {
    this.features = features
    this.directory = new LabDirectory(name, state)
    const summary = this.summary()
    const topology = this.directory.readTopology()
    if (summary.id === null || !(summary.up || mayBeComing) || topology === null) throw notUp(this.directory)
    if (isInOneProcess(topology)) throw withoutNamespaces(name)
    if (isSpread(topology)) throw onOtherMachines(name)
    this.topology = topology
    const mark = labMark(name, summary.id)
    this.site = { shim, directory: this.directory.namespaces(summary.holder !== null), mark }
  }

  get name(): string {
    return this.topology.name
  }

  get context(): LabProcessContext {
    const { site, directory, topology } = this
    return { features: this.features, site, directory, topology, memoryIds: this.summary().memories }
  }

  /** The journal's current state. */
  summary(): JournalSummary {
    return readSummary(this.directory.journal)
  }

  /** Adds an entry to the lab's journal. */
  record(entry: JournalEntry): void {
    using journal = new LabJournal(this.directory.journal)
    journal.write(entry)
  }

  /**
   * Returns the description of the node with this name.
   * @throws StackError `ERR_NOT_FOUND`, listing the existing nodes
   */
  node(name: string): LabNode {
    const node = this.topology.nodes.find(one => one.name === name)
    if (node !== undefined) return node
    const known = this.topology.nodes.map(one => one.name)
    throw new NoSuchNode(`the lab ${this.name} has no node ${name}`, {
      hint: didYouMean(name, known),
    })
  }

  /**
   * Finds a link. A pair's ends may be named in either order. @throws StackError `ERR_NOT_FOUND`, listing the existing
   * links
   */
  link(name: string): LabLink {
    const link = findLink(this.topology, name)
    if (link !== undefined) return link
    const known = this.topology.links.map(one => one.name)
    throw new StackError('ERR_NOT_FOUND', `the lab ${this.name} has no link ${name}`, {
      hint: didYouMean(name, known),
    })
  }

  /**
   * Like {@link node}, but rejects a kernel host.
   * @throws StackError `ERR_NOT_SUPPORTED` for a kernel host, which has no process of ours
   */
  stackNode(name: string): LabNode {
    const node = this.node(name)
    if (node.kind !== 'linux') return node
    throw new StackError('ERR_NOT_SUPPORTED', `${name} is a kernel host: there is no node process to act on`)
  }

  /** The process of a node, or null if the node has ended. With `shareProcesses`, it may run other nodes too. */
  process(node: string): ProcessRecord | null {
    const incarnation = incarnationOf(this.summary(), node)
    if (incarnation === null || stateOfIncarnation(incarnation) === 'ended') return null
    return { pid: incarnation.process.pid, startTime: incarnation.process.startTime }
  }

  /** Returns the path of a node's network namespace file. */
  namespacePath(node: string): string {
    return netnsPath(namespaceName(this.name, node), this.site.directory)
  }

  /** Runs `act` with the links of a node's namespace, or of the fabric. */
  links<T>(node: string, act: (control: LinkControl) => T): T {
    using control = new LinkControl(this.site.shim, this.namespacePath(node))
    return act(control)
  }
}

/** The error for a lab that is missing, on its way up, or half made. */
export function notUp({ lab, path, journal }: LabDirectory): StackError {
  const { id, owner } = readSummary(journal)
  if (id === null) return noSuchLab(lab, dirname(path))
  const coming = owner !== null && isAlive(owner)
  return new StackError('ERR_BUSY', `the lab ${lab} is ${coming ? 'not up yet' : 'incomplete'}`, {
    hint: coming ? 'wait for its lab up' : 'remove it with: putnext lab prune',
  })
}

export const withoutNamespaces = (name: string): StackError =>
  new StackError(
    'ERR_NOT_SUPPORTED',
    `the lab ${name} is in one process: it has no namespaces or node processes`,
    {
      hint: 'ping, plumb, capture, lab ping and lab fault work; for the rest bring it up with --mode netns',
    },
  )

export const onOtherMachines = (name: string): StackError =>
  new StackError(
    'ERR_NOT_SUPPORTED',
    `the lab ${name} runs on other machines, and this needs its namespaces and processes`,
    {
      hint: `use "putnext lab status", "lab fault" or "lab exec"; to change the lab's file, run "putnext lab down ${name}" and start it again`,
    },
  )

export function noSuchLab(name: string, state?: string): StackError {
  const known = knownLabs(state)
  return new NoSuchLab(`there is no lab ${name}`, {
    hint: known.length === 0 ? 'no lab is there' : didYouMean(name, known),
  })
}

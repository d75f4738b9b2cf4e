/** Runs a lab in virtual time, and collects the marks of its nodes with their causes. */

import type { Node } from '../../../src/entry/node.ts'
import { cidrAddress } from '../../../src/lab/topology/addressing.ts'
import type { Topology } from '../../../src/lab/topology/topology.ts'
import type { Mark } from '../../../src/stack/base/mark.ts'
import { startSimulation } from '../sim/simulation.ts'

export interface SeenMark extends Mark {
  readonly node: string
  /** The node's name and the text, with names in place of addresses. */
  readonly line: string
  /** The latest earlier mark for each name in `because`. */
  readonly causes: readonly (SeenMark | undefined)[]
}

export async function runMarkedLab(topology: Topology, ms: number, isWatched = true) {
  const names = new Map(
    topology.nodes.flatMap(({ name, addresses }) => addresses.map(one => [cidrAddress(one), name] as const)),
  )
  const marks: SeenMark[] = []
  const named = new Map<string, SeenMark>()
  const onStarted = ({ name: node, runtime }: Node): void => {
    const mark = (given: Mark): void => {
      const line = `${node} ${given.text.replace(/\d+(\.\d+){3}/g, one => names.get(one) ?? one)}`
      const seen = { ...given, node, line, causes: (given.because ?? []).map(name => named.get(name)) }
      marks.push(seen)
      if (given.name !== undefined) named.set(given.name, seen)
    }
    runtime.watcher = { mark, packet() {}, frame() {}, refused() {}, copied() {} }
    runtime.roles.forEach(mark)
  }
  const simulation = await startSimulation(topology, { log() {}, ...(isWatched && { onStarted }) })
  await simulation.runTo(ms)
  const { trace } = await simulation.end()
  return { marks, trace, names }
}

/** The marks of one node from now on. The list grows. */
export function marksOf({ runtime }: Node): readonly Mark[] {
  const marks: Mark[] = []
  runtime.watcher = {
    mark: mark => void marks.push(mark),
    packet() {},
    frame() {},
    refused() {},
    copied() {},
  }
  return marks
}

/** The first mark that matches, its first cause, the first cause of that, and so on. */
export function chainOf(marks: readonly SeenMark[], pattern: RegExp): SeenMark[] {
  const chain: SeenMark[] = []
  for (let mark = marks.find(({ line }) => pattern.test(line)); mark !== undefined; mark = mark.causes[0])
    chain.push(mark)
  return chain
}

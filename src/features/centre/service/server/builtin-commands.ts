/** The commands `centre.status`, `centre.nodes` and `centre.forget`. */

import * as v from 'valibot'
import { within } from '../../../../distributed/base/serial-task.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { byName } from '../../../../node/services/options.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import {
  type CentreOverview,
  NODE_PROBLEMS,
  type NodeOverview,
  type NodesPage,
} from '../protocol/overview.ts'
import { CANDIDATES } from './keys.ts'
import { findNodeProblems, groupProblems, mostCommonVersion } from './node-problems.ts'
import type { NodeRecords } from './node-records.ts'
import type { NodeTable } from './node-table.ts'
import type { CentreParts } from './open-parts.ts'
import type { CentreCommand, KnownNode } from './parts.ts'

/** Size at which a page of nodes is full, in bytes. */
const PAGE_BYTES = 512 * 1024
/** Longest time for which the status waits for the store, in ms. */
const STORE_MS = 3_000

export interface CommandScope {
  readonly name: string
  readonly runtime: Runtime
  readonly store: StoreClient
  readonly table: NodeTable
  readonly records: NodeRecords
  readonly parts: CentreParts
}

const nodesRequest = v.object({
  after: v.optional(v.string(), ''),
  /** A node must have one of the names, if there are any, and all of the labels. */
  names: v.optional(v.array(v.string()), []),
  labels: v.optional(byName(v.string(), v.string()), {}),
  trouble: v.optional(v.picklist(NODE_PROBLEMS)),
})

export function parseRequest<T>(schema: v.GenericSchema<unknown, T>, request: unknown): T {
  const result = v.safeParse(schema, request)
  if (result.success) return result.output
  throw new StackError('ERR_BAD_ARGUMENT', `the request is malformed: ${result.issues[0].message}`)
}

export function knownNode(nodes: ReadonlyMap<string, KnownNode>, name: string): KnownNode {
  const node = nodes.get(name)
  if (node !== undefined) return node
  throw new StackError('ERR_NOT_FOUND', `the centre knows no node ${JSON.stringify(name)}`, {
    hint: '"putnext centre nodes" lists them',
  })
}

export interface BuiltinCommands {
  readonly commands: Record<string, CentreCommand>
  overviews(nodes: Iterable<KnownNode>): NodeOverview[]
}

export function builtinCommands(scope: CommandScope): BuiltinCommands {
  const { runtime, store, table, records, parts } = scope
  const since = runtime.clock.now()
  const activeForMs = (): number => Math.round((runtime.clock.now() - since) / 1_000)

  /** Sorted by name. */
  function overviews(nodes: Iterable<KnownNode>): NodeOverview[] {
    const commonVersion = mostCommonVersion(table.nodes.values())
    return [...nodes]
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .map(node => {
        const { name, report, reportedMs, isPresent } = node
        const nodeProblems = findNodeProblems(node, table.assignments.forNode(node).assignment, {
          usualVersion: commonVersion,
          hasDuplicate: table.hasDuplicate(name),
          isExpected: table.isExpected(name),
        })
        const { address, version, packages } = report
        const labels = parts.config.labelsOf(node)
        return { name, address, version, labels, packages, reportedMs, isPresent, troubles: nodeProblems }
      })
  }

  async function status(): Promise<CentreOverview> {
    let centres = 0
    const counted = store.list(CANDIDATES, { keysOnly: true }).then(({ values }) => (centres = values.length))
    await within(
      runtime,
      STORE_MS,
      counted.catch(() => {}),
    )
    const storeProblems =
      centres === 0 ? ['the store does not answer: the centre stops when its lease ends'] : []
    const nodes = overviews(table.nodes.values())
    const writeProblems =
      records.failure === null ? [] : [`the store does not accept reports: ${records.failure}`]
    const isFull = nodes.length >= table.nodesMax
    const full = isFull ? [`the centre refuses further nodes: raise services.centre.maxNodes`] : []
    return {
      centre: scope.name,
      activeForMs: activeForMs(),
      nodes: nodes.length,
      standbys: Math.max(0, centres - 1),
      present: nodes.filter(node => node.isPresent).length,
      healthy: nodes.filter(node => node.troubles.length === 0).length,
      troubles: groupProblems(nodes),
      problems: [
        ...storeProblems,
        ...writeProblems,
        ...full,
        ...parts.config.problems(),
        ...parts.upgrade.problems(),
      ],
    }
  }

  const commands = {
    'centre.status': { changes: false, run: status },
    'centre.nodes': { changes: false, run: (request: unknown) => page(table, overviews, request) },
    'centre.forget': { changes: true, run: (request: unknown) => forget(scope, request) },
  }
  return { commands, overviews }
}

function page(table: NodeTable, overviews: BuiltinCommands['overviews'], request: unknown): NodesPage {
  const { after, names, labels, trouble } = parseRequest(nodesRequest, request)
  const requireNode = (name: string): KnownNode => knownNode(table.nodes, name)
  const candidates = names.length === 0 ? [...table.nodes.values()] : [...new Set(names)].map(requireNode)
  const nodes: NodeOverview[] = []
  let bytes = 0
  for (const node of overviews(candidates.filter(({ name }) => name > after))) {
    if (bytes >= PAGE_BYTES) return { nodes, next: nodes.at(-1)!.name }
    if (Object.entries(labels).some(([key, value]) => node.labels[key] !== value)) continue
    if (trouble !== undefined && !node.troubles.some(one => one.trouble === trouble)) continue
    nodes.push(node)
    bytes += JSON.stringify(node).length
  }
  return { nodes, next: null }
}

async function forget({ table, records }: CommandScope, request: unknown): Promise<{ node: string }> {
  const { node } = parseRequest(v.object({ node: v.string() }), request)
  if (knownNode(table.nodes, node).isPresent)
    throw new StackError('ERR_BUSY', `${node} still reports to the centre`, {
      hint: 'stop it first, or take the key "centre" out of its file',
    })
  table.forget(node)
  await records.flush()
  return { node }
}

/**
 * Starts a lab's nodes, each once its dependencies are ready. Only a few start at a time, so that one node's start time
 * does not grow with the lab.
 */
import { setMaxListeners } from 'node:events'
import { existsSync } from 'node:fs'
import type { NodeConfigInput } from '../../node/config/schema.ts'
import { directiveProblem } from '../../node/modules/shared-directive.ts'
import { moduleFilesIn } from '../../node/process/sharing.ts'
import { Semaphore } from '../../stack/base/delay.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { availableCpus } from '../../stack/host/process/resource-limits.ts'
import { LabProgress } from '../base/progress.ts'
import { reportIfSlow } from '../base/waiting.ts'
import { startingWaves } from '../file/dependencies.ts'
import { addressesOf } from '../file/expand/own-addresses.ts'
import { openHostPorts } from '../state/host-ports.ts'
import { type LabJournal, readSummary } from '../state/journal.ts'
import { nodesHere } from '../topology/placement.ts'
import type { LabNode } from '../topology/topology.ts'
import { announceOwnMacs } from './announce.ts'
import { HEALTH_TIMEOUT_MS, untilHealthy } from './health.ts'
import { startHost } from './hosts/lifecycle.ts'
import { hasCommands, runPrograms } from './hosts/programs.ts'
import { untilServing } from './late-services.ts'
import { reserveNeighbours } from './neighbours.ts'
import { configOf, type LabProcessContext, nodeStart, prepareNode } from './node-process.ts'
import { endUnused } from './shared/processes.ts'
import { sharedProcessesMax, sharesProcess } from './shared/sharing.ts'
import { stackStarter } from './stack-starter.ts'

interface StartOptions {
  readonly say: (text: string) => void
  readonly signal: AbortSignal | undefined
  /** The nodes to start, which do not run yet; by default, all on this machine. */
  readonly nodes?: readonly LabNode[]
  /** Time in ms that a node may take to become healthy, counted from its own start. */
  readonly healthTimeoutMs: number | undefined
}

const TICK_MS = 1_000
/** Concurrent starts per processor, so that one node reads files while another computes. */
const STARTS_PER_CPU = 2
/** Concurrent starts per shared process: enough that it never waits for this command, whose polls they bound. */
const STARTS_PER_SHARED_PROCESS = 32
const SILENT = (): void => {}

const namesOf = (nodes: readonly LabNode[]): string[] => nodes.map(({ name }) => name)

type ResolvedStartOptions = Required<StartOptions>

interface PendingStart {
  readonly started: Promise<void>
  readonly healthy: Promise<void>
}

/** Reports how many nodes share, since that may be fewer than the user expects. Ends the processes that have none. */
async function reportSharing(context: LabProcessContext, report: StartOptions['say']): Promise<void> {
  const { directory, topology } = context
  if (topology.shareProcesses === undefined) return
  const summary = readSummary(directory.journal)
  const { sharedLives, ownReasons } = summary
  const { size } = new Set([...sharedLives.values()].map(({ process }) => process))
  const own =
    ownReasons.size === 0 ? '' : `, and ${ownReasons.size} in a process each ("lab status" says why)`
  report(`${counted(sharedLives.size, 'node')} in ${counted(size, 'shared process')}${own}`)
  const apart = nodesHere(topology).filter(({ name }) => ownReasons.has(name))
  adviseOnModules(context, apart, report)
  await endUnused(summary)
}

/** @param apart - the nodes that have processes of their own */
function adviseOnModules(
  context: LabProcessContext,
  apart: readonly LabNode[],
  report: StartOptions['say'],
): void {
  const { topology } = context
  const files = apart.flatMap(node => {
    const config = configOf(context, node)
    const wouldShare = sharesProcess(context.features, { ...topology, shareModules: true }, node, config)
    return wouldShare && !sharesProcess(context.features, topology, node, config) ? moduleFilesIn(config) : []
  })
  if (files.length === 0) return
  report(
    `nodes with your modules can share too, if they may share the top-level variables of these files: begin each file with 'use shared', or set "shareModules: true"`,
  )
  for (const problem of [...new Set(files)].map(directiveProblem)) if (problem !== null) report(problem)
}

/** @throws StackError from the first node that fails, once all other starts have settled */
export async function startNodes(
  context: LabProcessContext,
  journal: LabJournal,
  options: StartOptions,
): Promise<void> {
  const nodes = options.nodes ?? nodesHere(context.topology)
  if (nodes.length === 0) return await reportSharing(context, options.say)
  await startInOrder(context, journal, { ...options, nodes })
  await reportSharing(context, options.say)
  // Commands may have changed MAC addresses, or taken interfaces down and up.
  announceOwnMacs(context, nodes)
  if (nodes.some(({ exec }) => exec.length > 0)) reserveNeighbours(context, namesOf(context.topology.nodes))
  await reportIfSlow(
    options.say,
    'services to be ready',
    untilServing(context.features, context.directory, nodes),
  )
}

/** @returns a function that starts a stack in its turn, waits until it is healthy, and reports where it runs */
function stackStarts(
  context: LabProcessContext,
  journal: LabJournal,
  { signal, healthTimeoutMs = HEALTH_TIMEOUT_MS }: ResolvedStartOptions,
  progress: LabProgress,
): (node: LabNode, hasStarted: () => void) => Promise<string> {
  const startStack = stackStarter(context, journal, readSummary(context.directory.journal))
  const ownMax = STARTS_PER_CPU * availableCpus()
  const ownTurns = new Semaphore(ownMax)
  const turns = new Semaphore(
    Math.max(ownMax, STARTS_PER_SHARED_PROCESS * sharedProcessesMax(context.topology)),
  )

  const start = async (node: LabNode, config: NodeConfigInput, hasStarted: () => void): Promise<string> => {
    signal?.throwIfAborted()
    const ports = await openHostPorts(context.directory, node)
    const started = startStack(node, config, ports.published)
    ports.close()
    hasStarted()
    progress.begin(node.name, `${node.name} to answer`)
    await untilHealthy(context, node, started, healthTimeoutMs, signal)
    return `process ${started.record.pid}`
  }
  return (node, hasStarted) =>
    turns.take(async () => {
      signal?.throwIfAborted()
      const config = await prepareNode(context, node)
      if (sharesProcess(context.features, context.topology, node, config))
        return `shared ${await start(node, config, hasStarted)}`
      return await ownTurns.take(() => start(node, config, hasStarted))
    })
}

async function startInOrder(
  context: LabProcessContext,
  journal: LabJournal,
  options: ResolvedStartOptions,
): Promise<void> {
  const { nodes } = options
  const failure = new AbortController()
  const signal = AbortSignal.any([failure.signal, ...(options.signal === undefined ? [] : [options.signal])])
  // Each running command adds an abort listener, and a lab may have hundreds.
  setMaxListeners(0, signal)
  const progress = new LabProgress(nodes.length, options.say)
  const starting = new Map<string, PendingStart>()
  const startStack = stackStarts(context, journal, { ...options, signal }, progress)
  const timeoutMs = options.healthTimeoutMs ?? HEALTH_TIMEOUT_MS

  const startWithCommands = async (node: LabNode, hasStarted: () => void): Promise<string> => {
    const description = await startStack(node, hasStarted)
    if (!hasCommands(node)) return description
    progress.begin(node.name, `the commands of ${node.name}`)
    const isRestart = existsSync(context.directory.hostFile(node.name, 'folder'))
    await runPrograms({ context, node, signal, timeoutMs, isRerun: isRestart })
    return description
  }
  const startKernelHost = async (node: LabNode, hasStarted: () => void): Promise<string> => {
    hasStarted()
    if (node.exec.length > 0 || node.host !== undefined)
      progress.begin(node.name, `the commands of ${node.name}`)
    await startHost({ context, node, signal, timeoutMs })
    journal.write({ kind: 'started', node: node.name, as: nodeStart(context.features, node) })
    return "the kernel's stack"
  }
  const bringUpNode = async (node: LabNode, hasStarted: () => void): Promise<void> => {
    await Promise.all(
      node.dependsOn.map(({ node: on, condition }) => {
        const other = starting.get(on)
        return condition === 'healthy' ? other?.healthy : other?.started
      }),
    )
    signal.throwIfAborted()
    // A node's commands are not throttled: they may wait for each other, and use no processor meanwhile.
    const description = await (node.kind === 'linux' ? startKernelHost : startWithCommands)(node, hasStarted)
    const at = addressesOf(context.topology, node).join(', ')
    progress.ready(node.name, `${node.name} is healthy: ${description}${at === '' ? '' : ` at ${at}`}`)
  }

  for (const node of startingWaves(context.topology.nodes).flat()) {
    if (!nodes.includes(node)) continue
    const { promise: launched, resolve: hasStarted } = Promise.withResolvers<void>()
    const healthy = bringUpNode(node, hasStarted)
    // The first failure aborts the other starts. Their rejections must not crash this process.
    healthy.catch((error: unknown) => failure.abort(error))
    const started = Promise.race([launched, healthy])
    started.catch(SILENT)
    starting.set(node.name, { started, healthy })
  }
  const all = [...starting.values()].map(({ healthy }) => healthy)
  const timer = setInterval(() => progress.tick(), TICK_MS)
  try {
    await Promise.all(all)
  } finally {
    await Promise.allSettled(all)
    clearInterval(timer)
  }
}

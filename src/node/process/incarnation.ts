/** One incarnation of a node in this process, with its control port. */

import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { UncaughtListener } from '../../stack/host/process/uncaught.ts'
import { removeSocketFile } from '../../stack/host/socket-file.ts'
import type { EventLog } from '../base/event-log.ts'
import { threadPortPath } from '../base/state-dir.ts'
import type { NodeConfig } from '../config/config.ts'
import { ControlPort } from '../control/control.ts'
import type { Features } from '../features.ts'
import { blameModules } from '../modules/stray-faults.ts'
import { type CloseReport, type CreationListener, Node, type NodeOptions } from '../node.ts'
import { takeWatchRequests } from '../watch/watch-request.ts'
import type { InheritedPort } from './publish.ts'

/** Largest node file. A lab writes the traces of a node's links into it. */
export const NODE_FILE_BYTES_MAX = 16 * 1024 * 1024

/** The node that `node run` is to run. */
export interface NodePlan {
  readonly features: Features
  readonly file: string
  readonly config: NodeConfig
  /** Path of the control socket. */
  readonly control: string | null
  readonly events: EventLog
  /** Inherited listening sockets, and the ports of the node that they lead to. */
  readonly published: readonly InheritedPort[]
  /** Sets V8's flags. Called once the node runs, since V8 accepts no cached bytecode after that, not even Node's own. */
  readonly tune?: () => void
}

export interface RunIncarnationOptions extends NodeOptions {
  /** That of the plan by default. */
  readonly config?: NodeConfig
  /** Ends the node in order. */
  readonly signal: AbortSignal
  /** Called when the node runs. Its services may start later. */
  onStarted?(): void
  /** Called when the node serves, or is asked to end before that. */
  onReady(node: Node): Promise<void> | void
  onEnding(): void
}

export interface IncarnationOutcome {
  readonly name: string
  readonly uptimeSeconds: number
  readonly arenaWhole: boolean
  /** The uncaught error that ended the node, with its stack. */
  readonly fault: string | null
  /** A description of the blocks that were not freed. */
  readonly leak: string
}

/** The process that `node run` runs in. */
export interface IncarnationProcess {
  readonly env: Readonly<Record<string, string | undefined>>
  /** Ends the node in order. */
  readonly signal: AbortSignal
  /** The flags of `node run` with which another process prints as this one does. */
  readonly outputFlags: readonly string[]
  /** Notifies the user that the node is ready. @param ipc - path of its port for programs */
  onReady(ipc: string | null): void
}

/** Resolves when the node has ended for good. */
export type RunNode = (plan: NodePlan, process: IncarnationProcess) => Promise<IncarnationOutcome>

/** Resolves when the node has ended. @throws StackError if it does not start */
export async function runIncarnation(
  { features, file, config: own, control, events, tune }: NodePlan,
  options: RunIncarnationOptions,
): Promise<IncarnationOutcome> {
  const { config = own, onStarted, onReady, onEnding, ...given } = options
  const onCreated = await earlyWatcher(control)
  const faults = new UncaughtListener(blameModules)
  const node = await Node.open(features, config, {
    events,
    directory: dirname(file),
    onCreated,
    ...given,
  }).catch(error => {
    faults.detach()
    throw error
  })
  node.loop.hold()
  // A signal, a request, or an uncaught error that does not belong to a module ends the node.
  const end = Promise.withResolvers<void>()
  let uncaught: unknown = null
  if (given.signal.aborted) end.resolve()
  given.signal.addEventListener('abort', () => end.resolve(), { once: true })
  faults.onUnknown = error => {
    uncaught ??= error
    end.resolve()
  }
  let port: ControlPort | null = null
  // For an end without an orderly shutdown: a second signal, or one for a stalled node.
  const removeSockets = (): void => {
    for (const path of [port?.path, ...portPaths(node)]) if (path !== undefined) removeSocketFile(path)
  }
  process.once('exit', removeSockets)
  try {
    port = control === null ? null : await ControlPort.open(node, { path: control, onShutdown: end.resolve })
    tune?.()
    // A node whose services wait answers on its control port already.
    onStarted?.()
    await Promise.race([node.serving(), end.promise])
    await onReady(node)
    await end.promise
  } finally {
    try {
      onEnding()
      await node.close()
      // Close the socket last: a client that sees it disappear knows that the node has ended.
      await port?.close()
      await setImmediate()
    } finally {
      // Only now: closing aborts sockets, and one without an error listener would hide the first fault.
      faults.detach()
      process.off('exit', removeSockets)
    }
  }
  const report = await node.close()
  const fault = uncaught === null ? null : String((uncaught as Error).stack ?? uncaught)
  const { name, uptimeSeconds } = node
  return { name, uptimeSeconds, arenaWhole: report.arenaWhole, fault, leak: formatLeak(report) }
}

export const formatLeak = ({ arena }: CloseReport): string =>
  `${arena.blocksInUse + arena.viewsInUse + arena.foreignInUse} blocks were not freed: ${arena.holders.join('; ')}`

/** The hook that serves the watchers which wait for the node with this control socket. */
export async function earlyWatcher(control: string | null): Promise<CreationListener> {
  const watchers = control === null ? 0 : takeWatchRequests(control)
  const early = watchers === 0 ? null : await import('../watch/early-watches.ts')
  return node => early?.watchEarly(node, watchers)
}

/** The sockets of a node's IPC port: one for each thread. */
function portPaths({ ipc, processors }: Node): string[] {
  if (ipc === null) return []
  const length = processors?.count ?? 1
  return Array.from({ length }, (_, index) => (index === 0 ? ipc.path : threadPortPath(ipc.path, index)))
}

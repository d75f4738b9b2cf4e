/** Health checks: a node is healthy if its control port answers, and no module has stopped a link. */

import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { formatFailure } from '../../node/base/failure-words.ts'
import { ControlClient } from '../../node/control/client.ts'
import { StackError } from '../../stack/base/errors.ts'
import { request } from '../../stack/host/node-http.ts'
import { readSummary } from '../state/journal.ts'
import type { LabNode } from '../topology/topology.ts'
import { completeLog } from './node-log.ts'
import { type LabProcessContext, logTail, type StartedNode } from './node-process.ts'

/**
 * Time in ms that a node may take to become healthy, from its own start. Only a hung node reaches it, since an exit is
 * noticed early; it is long to allow for a busy machine.
 */
export const HEALTH_TIMEOUT_MS = 60_000
const POLL_MS = 20
/** Polls for each check for a node's exit. That reads several files, and dozens of nodes may be starting. */
const POLLS_PER_EXIT_CHECK = 25
/** Timeout in ms for a node's control port. Querying a hundred nodes at once takes seconds on a busy machine. */
export const CONTROL_TIMEOUT_MS = 10_000

/** @returns whether a control socket answers */
export function controlAnswers(socketPath: string): Promise<boolean> {
  // Check for the file first: that is cheaper than connecting, and a starting node usually has no socket yet.
  if (!existsSync(socketPath)) return Promise.resolve(false)
  return new Promise(resolve => {
    const probe = request({ socketPath, path: '/', timeout: CONTROL_TIMEOUT_MS }, response => {
      response.resume()
      response.on('end', () => resolve(true))
    })
    probe.on('timeout', () => probe.destroy())
    probe.on('error', () => resolve(false))
    probe.end()
  })
}

export function nodeFailure(context: LabProcessContext, node: LabNode, problem: string): StackError {
  const { directory } = context
  completeLog(directory, readSummary(directory.journal), node.name)
  const tail = logTail(directory, node.name)
  return new StackError(
    'ERR_HOST',
    `the node ${node.name} ${problem}${tail === '' ? '' : `; its log ends:\n${tail}`}`,
  )
}

/**
 * Waits until a node is healthy.
 * @throws StackError `ERR_HOST` with the end of the node's log if it ends or takes too long
 */
export async function untilHealthy(
  context: LabProcessContext,
  node: LabNode,
  started: StartedNode,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<void> {
  const deadline = performance.now() + timeoutMs
  const socket = context.directory.socket(node.name)
  for (let polls = 1; !(await controlAnswers(socket)); polls++) {
    signal?.throwIfAborted()
    const isLate = performance.now() > deadline
    const end = isLate || polls % POLLS_PER_EXIT_CHECK === 0 ? await started.ended() : null
    if (end !== null) throw nodeFailure(context, node, `has ended (${end})`)
    if (isLate) throw nodeFailure(context, node, 'does not answer on its control port')
    await delay(POLL_MS)
  }
  const failures = await new ControlClient(socket).failedModules().catch(() => [])
  const failure = failures.find(({ isStopped }) => isStopped)
  if (failure !== undefined) throw nodeFailure(context, node, `is not reachable: ${formatFailure(failure)}`)
}

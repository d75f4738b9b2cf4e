/**
 * The programs that `spawn` has given to a node. Their owner is the process that spawned them: it has their output, and
 * relays for those on a stack. It keeps a file for each in the lab's folder. From these, any command learns whether a
 * node lacks a program, and which owners to call when it starts the node.
 *
 * A call is one line of JSON with the names of nodes. The owner sends blanks while it works, and then its answer.
 */
import { existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeStackError, type SerializedError } from '../../stack/base/serialized-error.ts'
import { readText } from '../../stack/host/privilege.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { ProcessRecord } from './journal.ts'
import type { LabDirectory } from './lab-directory.ts'
import { isAlive } from './marks.ts'
import { makeProgramsFolder } from './outside-programs.ts'

export interface SpawnedState {
  /** The command, in quotes. */
  readonly title: string
  /** Why the node lacks the program, as in "ended with exit code 1"; null if it runs. */
  readonly problem: string | null
  /** The process of a server, whose end counts before the owner has noticed it. */
  readonly server: ProcessRecord | null
}

export interface SpawnedRecord extends SpawnedState {
  readonly owner: ProcessRecord
  /** The name of the owner's socket in the lab's folder. */
  readonly socket: string
}

export interface OwnerAnswer {
  readonly error?: SerializedError
}

/** Longest silence of an owner, in ms. */
export const OWNER_TIMEOUT_MS = 30_000
const SUFFIX = '.json'

/** @param id - unique in the lab, and begins with a letter @param record - null removes the program */
export function recordSpawned(
  directory: LabDirectory,
  node: string,
  id: string,
  record: SpawnedRecord | null,
): void {
  const path = join(directory.programs(node), id)
  if (record === null) rmSync(path + SUFFIX, { force: true })
  else if (makeProgramsFolder(directory, node)) {
    writeFileSync(path, JSON.stringify(record))
    renameSync(path, path + SUFFIX)
  }
}

/** Programs whose owner has died are no longer the node's. */
function spawnedOn(directory: LabDirectory, node: string): (SpawnedRecord & { readonly path: string })[] {
  const folder = directory.programs(node)
  return (existsSync(folder) ? readdirSync(folder) : [])
    .filter(name => name.endsWith(SUFFIX))
    .flatMap(name => {
      const path = join(folder, name)
      const text = readText(path)
      return text === '' ? [] : { ...(JSON.parse(text) as SpawnedRecord), path }
    })
    .filter(({ owner }) => isAlive(owner))
}

/** @returns why a node that runs lacks a spawned program, or null */
export function spawnedProblem(directory: LabDirectory, node: string): string | null {
  const problems = spawnedOn(directory, node).flatMap(({ title, problem, server }) =>
    problem !== null || (server !== null && !isAlive(server)) ? `${title} ${problem ?? 'has ended'}` : [],
  )
  return problems.join('\n') || null
}

/** The nodes that these events start. */
export const startedBy = (events: readonly LabEvent[]): string[] =>
  events.flatMap(({ action, targets }) => (action === 'start' || action === 'restart' ? targets : []))

/** @returns null if the owner has gone, as a thread can whose process lives on */
async function callOwner(
  path: string,
  { pid }: ProcessRecord,
  nodes: readonly string[],
  signal: AbortSignal | undefined,
): Promise<OwnerAnswer | null> {
  const socket = connect({ path, ...(signal && { signal }) }).setEncoding('utf8')
  socket.setTimeout(OWNER_TIMEOUT_MS, () =>
    socket.destroy(
      new StackError('ERR_TIMED_OUT', `process ${pid}, which has spawned the programs, does not answer`, {
        hint: 'they start when it continues; if it waits for this command, use lab.fault() instead of execSync()',
      }),
    ),
  )
  socket.write(`${JSON.stringify(nodes)}\n`)
  try {
    return JSON.parse((await socket.toArray()).join('').trim() || 'null')
  } catch (error) {
    signal?.throwIfAborted()
    const { code = '' } = error as NodeJS.ErrnoException
    if (['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE'].includes(code)) return null
    throw error
  }
}

/**
 * Runs the spawned programs that these nodes lack, and waits until they are ready. Give it all nodes that start
 * together: the members of a cluster may be ready only once they have found each other.
 * @throws StackError for the first program that does not become ready; its node then stays unhealthy
 */
export async function startSpawned(
  directory: LabDirectory,
  nodes: readonly string[],
  signal?: AbortSignal,
): Promise<void> {
  const records = nodes.flatMap(node => spawnedOn(directory, node))
  const owners = new Map(records.map(({ socket, owner }) => [socket, owner]))
  const calls = [...owners].map(async ([socket, owner]) => {
    const reply = await callOwner(join(directory.path, socket), owner, nodes, signal)
    if (reply?.error !== undefined) throw deserializeStackError(reply.error)
    if (reply === null)
      for (const one of records) if (one.socket === socket) rmSync(one.path, { force: true })
  })
  for (const call of await Promise.allSettled(calls)) if (call.status === 'rejected') throw call.reason
}

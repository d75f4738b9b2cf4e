/** The operator's view of services: where they run, and where they should run. */

import { doIf, put, unchanged } from '../../../../distributed/cluster/steps.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { endOfPrefix } from '../../../../distributed/store/client/text-keys.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { ServiceBoard } from './board.ts'
import { encodePlacement, INDEXES, serviceKeys } from './stored.ts'

/** The current placement of a movable service: the node that runs it and the nodes that could. */
export interface ServiceView {
  readonly name: string
  /** The node that runs the service; null if none does. */
  readonly node: string | null
  /** Nodes that can run the service. */
  readonly candidates: readonly string[]
  /** Why the service failed to run, by node. */
  readonly troubles: Readonly<Record<string, string>>
}

/** Lists the services that have run, or could run. The command `putnext service list` does the same. */
export async function listServices(store: StoreClient): Promise<ServiceView[]> {
  const { revision, range } = await store.look({ key: INDEXES, end: endOfPrefix(INDEXES) })
  const names = new Set(range.values.map(({ key }) => key.slice(INDEXES.length).split('/')[0]!))
  const xdr = new XdrBytes()
  return [...names].sort().map(name => {
    const board = new ServiceBoard(serviceKeys(name), xdr)
    board.load(range.values, revision)
    return viewOf(name, board)
  })
}

const viewOf = (name: string, { running, candidates }: ServiceBoard): ServiceView => ({
  name,
  node: running?.node ?? null,
  candidates: [...candidates.keys()].sort(),
  troubles: Object.fromEntries([...candidates].filter(([, problem]) => problem !== '')),
})

/**
 * Moves a service to another node, with its state. The command `putnext service move` does the same.
 * @returns once it runs there
 * @throws StackError `ERR_NOT_FOUND` if there is no such service, or that node cannot run it; `ERR_HOST` if the service
 * stays where it is, or fails to start there. If the error has `mayHaveRun`, the move may still happen.
 */
export async function moveService(store: StoreClient, name: string, node: string): Promise<void> {
  const xdr = new XdrBytes()
  const keys = serviceKeys(name)
  const board = new ServiceBoard(keys, xdr)
  const { revision, range } = await store.look({ key: keys.prefix, end: endOfPrefix(keys.prefix) })
  board.load(range.values, revision)
  if (!board.candidates.has(node)) throw noCandidate(name, node, board)
  if (isAt(node, board)) return
  const requested = await doIf(
    store,
    [unchanged(keys.home, board.desiredRevision)],
    [put(keys.home, encodePlacement(xdr, node))],
  )
  if (!requested.result.succeeded)
    throw new StackError('ERR_CONFLICT', `another client is moving ${name}, too`, { hint: 'try again' })
  const failure = await awaitMove(store, board, node, requested.revision).catch(cause => {
    if (!(cause instanceof StackError)) throw cause
    throw new StackError(cause.code, `${name} may have moved to ${node}, or move later: ${cause.message}`, {
      cause,
      mayHaveRun: true,
      hint: '"putnext service list" shows where it runs; asking for the same move again is safe',
    })
  })
  if (failure === null) return
  // A service that runs nowhere has left its old node, and the new one tries again.
  throw new StackError('ERR_HOST', `${name} ${failure}`, { mayHaveRun: board.running === null })
}

/**
 * Follows a move to its end.
 * @param requestRevision - the revision of the request
 * @returns null once the service runs on `node`; otherwise what it does instead
 */
async function awaitMove(
  store: StoreClient,
  board: ServiceBoard,
  node: string,
  requestRevision: bigint,
): Promise<string | null> {
  const { keys } = board
  // Ignore an error that the node reported before this request: its module may have been fixed.
  let reason = ''
  for await (const reported of store.watch(keys.prefix, board.revision + 1n)) {
    board.apply(reported)
    if (reported.revision < requestRevision) continue
    if (isAt(node, board)) return null
    const { candidates, desired: home, next, running } = board
    if (reported.changes.some(({ now }) => now.key === keys.at + node))
      reason = (candidates.get(node) ?? `${node} is gone`) || reason
    if (home !== null && home.node !== node) {
      reason = home.trouble || reason
      if (running?.trouble === '')
        return `runs on ${running.node}: ${reason || 'another client is moving it, too'}`
    }
    if (running === null && next === null && reason !== '') return `does not run: ${reason}`
  }
  throw new StackError('ERR_STREAM_CLOSED', 'the watch of the store has ended')
}

const isAt = (node: string, { desired: home, running }: ServiceBoard): boolean =>
  home?.node === node && running?.node === node && running.trouble === ''

function noCandidate(name: string, node: string, { candidates }: ServiceBoard): StackError {
  const others = [...candidates.keys()].sort().join(', ')
  return new StackError(
    'ERR_NOT_FOUND',
    candidates.size === 0 ? `no node can run ${name}` : `${node} cannot run ${name}`,
    {
      hint:
        candidates.size === 0
          ? `a node can if its file has cluster: {store: ADDRESS} and services: {names: true, programs: {${name}: MODULE}}`
          : `these can: ${others}`,
    },
  )
}

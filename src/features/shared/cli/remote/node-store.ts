/** Connects to the store that a command names: a node's store, through that node's stack, or a store at an address. */

import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { StoreClient } from '../../../../distributed/store/client/client.ts'
import { storeStatus } from '../../../../distributed/store/client/status.ts'
import { keyBytes } from '../../../../distributed/store/protocol/bytes.ts'
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../../../distributed/store/protocol/store-types.ts'
import type { ServedStore } from '../../../../distributed/store/server/served.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { printable } from '../../../../stack/base/text/printable.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'
import { NodeStoreCaller, type StoreTarget } from './node-store-caller.ts'
import { retrying } from './retrying-store.ts'
import { storeAddresses } from './store-address.ts'

const ADDRESS_HINT =
  'name a member of the store that this machine has a route to, or a node that runs here. The port is that of services.store (7379), not of etcd; on 127.0.0.1 the store needs kernel: true'

/**
 * Returns a client for the store's raw API. {@link NodeStoreCaller#call} sends each call, and the method of the same
 * name in {@link ServedStore} answers it.
 * @param signal - aborts calls; defaults to the command's signal
 */
export function storeApi(invocation: Invocation, signal = invocation.signal): StoreV1Client {
  return new StoreV1Client(storeCallerOf(invocation, signal))
}

/**
 * @param node - the node to call; defaults to the NODE argument
 * @param target - the port, and the group if it is not a store
 */
export function storeCallerOf(
  invocation: Invocation,
  signal = invocation.signal,
  node = invocation.args.required('NODE'),
  target: Pick<StoreTarget, 'port' | 'group'> = { port: invocation.args.number('port') ?? STORE_PORT },
): NodeStoreCaller {
  const addresses = storeAddresses(node, target.port, invocation.host.env)
  const through = invocation.args.string('node')
  if (addresses === null && through !== undefined)
    throw new UsageError(`${node} is not an address`, '--node goes with the address of a store')
  if (addresses === null)
    return new NodeStoreCaller(nodeClient(invocation, node), { node, ...target }, signal)
  const control = through === undefined ? null : nodeClient(invocation, through)
  return new NodeStoreCaller(
    control,
    { addresses, ...target, hint: ADDRESS_HINT },
    signal,
    invocation.host.env,
  )
}

/** Returns a client whose calls go to the leader, for requests that a follower cannot answer. */
export async function leaderApi(invocation: Invocation): Promise<StoreV1Client> {
  const api = storeApi(invocation)
  await storeStatus(api)
  return api
}

export const storeOf = (invocation: Invocation): StoreClient => new StoreClient(storeApi(invocation))

/** For commands that follow a store: reads wait for an election or a restart. */
export const followedStore = (caller: RpcCaller, invocation: Invocation): StoreClient =>
  new StoreClient(new StoreV1Client(retrying(caller, invocation)))

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Formats a key or value as text. Uses `base64:...` if it is not UTF-8, or itself starts with that prefix. */
export function valueText(value: Uint8Array): string {
  try {
    const text = utf8.decode(value)
    if (!text.startsWith('base64:')) return text
  } catch {
    // Not valid UTF-8.
  }
  return `base64:${Buffer.from(value).toString('base64')}`
}
export const keyText = (key: string): string => valueText(keyBytes(key))

/** Formats text for a single line. Quotes it as JSON if it would otherwise be ambiguous. */
export function inLine(text: string, separator?: string): string {
  const isPlain = printable(text) === text && !text.startsWith('"')
  if (isPlain && (separator === undefined || !text.includes(separator))) return text
  return printable(JSON.stringify(text))
}

/**
 * Finds the single item whose id starts with `id`.
 * @throws StackError `ERR_NOT_FOUND`
 */
export function findByIdPrefix<T>(
  things: readonly T[],
  idOf: (thing: T) => string,
  id: string,
  list: string,
): T {
  const [found, ...more] = things.filter(thing => idOf(thing).startsWith(id.toLowerCase()))
  const hint = `"putnext ${list}" lists them`
  if (found === undefined) throw new StackError('ERR_NOT_FOUND', `nothing has the id ${id}`, { hint })
  if (more.length > 0) throw new StackError('ERR_BAD_ARGUMENT', `several ids begin with ${id}`, { hint })
  return found
}

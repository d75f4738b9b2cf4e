/** The store that a command names: that of a node, asked through the node's own stack, or one at an address. */
import { StackError } from '../../base/errors.ts'
import { StoreClient } from '../../store/client/client.ts'
import { storeStatus } from '../../store/client/status.ts'
import { keyBytes } from '../../store/protocol/bytes.ts'
import { STORE_PORT } from '../../store/protocol/port.ts'
import { StoreV1Client } from '../../store/protocol/store-types.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { NodeStoreCaller } from './node-store-caller.ts'
import { nodeClient } from './node-target.ts'
import { storeAddresses } from './store-address.ts'

const ADDRESS_HINT =
  'name a member of the store that this machine has a route to, or a node that runs here. The port is that of services.store (7379), not of etcd; on 127.0.0.1 the store needs kernel: true'

/** Its calls as they are. @param signal - gives calls up; that of the command by default */
export function storeApi(invocation: Invocation, signal = invocation.signal): StoreV1Client {
  return new StoreV1Client(storeCallerOf(invocation, signal))
}

/** @param node - of the command's arguments; the one called NODE by default */
export function storeCallerOf(
  invocation: Invocation,
  signal = invocation.signal,
  node = invocation.args.required('NODE'),
): NodeStoreCaller {
  const port = invocation.args.number('port') ?? STORE_PORT
  const addresses = storeAddresses(node, port, invocation.host.env)
  const through = invocation.args.string('node')
  if (addresses === null && through !== undefined)
    throw new UsageError(`${node} is not an address`, '--node goes with the address of a store')
  if (addresses === null) return new NodeStoreCaller(nodeClient(invocation, node), { node, port }, signal)
  const control = through === undefined ? null : nodeClient(invocation, through)
  return new NodeStoreCaller(control, { addresses, port, hint: ADDRESS_HINT }, signal)
}

/** For what a member that does not lead cannot answer: its calls go to the one that does. */
export async function leaderApi(invocation: Invocation): Promise<StoreV1Client> {
  const api = storeApi(invocation)
  await storeStatus(api)
  return api
}

export const storeOf = (invocation: Invocation): StoreClient => new StoreClient(storeApi(invocation))

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** A key or value as text; `base64:...` if it is no UTF-8, or could be taken for that. */
export function valueText(value: Uint8Array): string {
  try {
    const text = utf8.decode(value)
    if (!text.startsWith('base64:')) return text
  } catch {
    // Bytes that are no text.
  }
  return `base64:${Buffer.from(value).toString('base64')}`
}
export const keyText = (key: string): string => valueText(keyBytes(key))

/**
 * Characters that end a line, move a terminal's cursor or are invisible. Two joiners are exempt: they are parts of
 * words and of emoji.
 */
const HIDDEN = /[\p{Cc}\p{Zl}\p{Zp}]|(?![\u200c\u200d])\p{Cf}/gu
const escaped = (hidden: string): string =>
  hidden
    .split('')
    .map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('')

/** A text for people, in one line: as it is, or as JSON has it if that could be taken for something else. */
export function inLine(text: string, separator?: string): string {
  const isPlain = text.search(HIDDEN) === -1 && !text.startsWith('"')
  if (isPlain && (separator === undefined || !text.includes(separator))) return text
  return JSON.stringify(text).replace(HIDDEN, escaped)
}

/**
 * The one thing that an id names; its beginning is enough.
 * @throws StackError `ERR_NOT_FOUND`
 */
export function chosen<T>(things: readonly T[], idOf: (thing: T) => string, id: string, list: string): T {
  const [found, ...more] = things.filter(thing => idOf(thing).startsWith(id.toLowerCase()))
  const hint = `"putnext ${list}" lists them`
  if (found === undefined) throw new StackError('ERR_NOT_FOUND', `nothing has the id ${id}`, { hint })
  if (more.length > 0) throw new StackError('ERR_BAD_ARGUMENT', `several ids begin with ${id}`, { hint })
  return found
}

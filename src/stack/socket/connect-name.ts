/** Finds the addresses of a name, and connects to the first that answers, on a stack's own timers. */

import { isIP } from 'node:net'
import { formerHostHintIn } from '../base/address/former-names.ts'
import { addressesOfHost, isLocalhost } from '../base/address/hosts.ts'
import { delay, pause } from '../base/delay.ts'
import { StackError } from '../base/errors.ts'
import { raceAddresses } from '../base/happy-eyeballs.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { TcpConnectOptions } from '../transport/settings.ts'
import type { SocketHost } from './host.ts'
import { TcpConnection } from './tcp/connection.ts'

/** @returns at least one address @throws StackError `ERR_NOT_FOUND`, `ERR_TIMED_OUT` */
export async function resolveName(host: SocketHost, name: string): Promise<readonly string[]> {
  const found = isIP(name) === 0 ? await lookUp(host, name) : [name]
  if (found === null)
    throw new StackError('ERR_TIMED_OUT', host.whyNoName?.(name) ?? `no name server answers for ${name}`)
  if (found.length > 0) return found
  throw new StackError('ERR_NOT_FOUND', `there is no address for the name ${name}`, {
    hint:
      formerHostHintIn(host.hosts ?? {}, name) ??
      'give an IP address, or see "dns" and "hosts" in the node file',
  })
}

/** @returns null if no name server answers */
function lookUp(host: SocketHost, name: string): Promise<readonly string[] | null> | readonly string[] {
  const { lookup, hosts = {} } = host
  if (lookup !== undefined)
    return new Promise(resolve =>
      lookup(name, { all: true }, (error, found) => {
        if (error !== null) resolve([])
        else resolve(typeof found === 'string' ? [found] : found.map(({ address }) => address))
      }),
    )
  if (host.findName !== undefined) return host.findName(name, 0)
  const known = addressesOfHost(hosts, name)
  return known.length === 0 && isLocalhost(name) ? ['127.0.0.1', '::1'] : known
}

export interface AddressRace extends Omit<TcpConnectOptions, 'address'> {
  readonly addresses: readonly string[]
  /** Time that each address has, in ms. */
  readonly limitMs: number
  readonly signal?: AbortSignal | undefined
}

/** @returns an established connection, whose callbacks the caller must set at once @throws StackError */
export function connectFirst(runtime: Runtime, race: AddressRace): Promise<TcpConnection> {
  const { addresses, limitMs, signal = new AbortController().signal, ...options } = race
  const attempt = async (address: string, lost: AbortSignal): Promise<TcpConnection> => {
    const tcp = TcpConnection.connect(runtime, { ...options, address })
    const decided = new AbortController()
    let failure: StackError | null = new StackError('ERR_TIMED_OUT', `no answer within ${limitMs / 1_000} s`)
    const decide = (error: StackError | null): void => {
      failure = error
      decided.abort()
    }
    tcp.onConnect = () => decide(null)
    tcp.onEnd = () => decide(new StackError('ERR_CONN_RESET', 'the server closed the connection'))
    tcp.onClosed = (_, error) => decide(error ?? failure)
    await pause(runtime, limitMs, AbortSignal.any([lost, decided.signal]))
    if (failure === null && !lost.aborted) return tcp
    tcp.abort()
    throw lost.aborted ? new StackError('ERR_CONN_ABORTED', 'the call was given up') : failure
  }
  return raceAddresses(
    addresses,
    { attempt, discard: tcp => tcp.abort(), wait: ms => delay(runtime, ms) },
    signal,
  )
}

/** The addresses of a state machine's members, as a user lists them. */

import { parseAddress } from '../../stack/base/address/address.ts'
import { isPort } from '../../stack/base/address/hosts.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { MemberAddress } from '../store/client/identity.ts'

/** Longest address that the log keeps for a member. */
const ADDRESS_MAX = 64

/** For each node, the members of the machines that its file names. A client on that node needs no options. */
export const configuredMembers = new WeakMap<Runtime, Map<string, readonly MemberAddress[]>>()

export const formatEndpoint = ({ address, port }: MemberAddress): string =>
  address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`

/**
 * @param members - each is a name or an address, perhaps with a port: `n1`, `10.0.0.1:7000`, `[fd00::1]:7000`
 * @param port - of the members that have none
 * @param bad - makes the error for a mistake in `members`
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseMemberAddresses(
  members: readonly string[],
  port: number,
  bad: (problem: string) => Error = badMembers,
): MemberAddress[] {
  if (!Array.isArray(members) || members.length === 0) throw bad('must list at least one member')
  if (!isPort(port)) throw new StackError('ERR_BAD_ARGUMENT', `port must be from 1 to 65535, not ${port}`)
  const endpoints = members.map(member => parseEndpoint(member, port, bad))
  const twice = endpoints.map(formatEndpoint).find((text, at, all) => all.indexOf(text) !== at)
  if (twice !== undefined) throw bad(`lists ${twice} twice`)
  return endpoints
}

/** @throws StackError `ERR_BAD_ARGUMENT` for a name that the host can never resolve */
export function checkNames(host: SocketHost, endpoints: readonly MemberAddress[]): void {
  const named = endpoints.find(({ address }) => parseAddress(address) === null)
  if (named !== undefined && host.findName === undefined)
    throw new StackError('ERR_BAD_ARGUMENT', `"${named.address}" is a name, and this host resolves none`, {
      hint: "on the kernel's sockets, give IP addresses",
    })
}

function parseEndpoint(member: string, defaultPort: number, bad: (problem: string) => Error): MemberAddress {
  const text = typeof member === 'string' ? member : ''
  if (parseAddress(text) !== null) return { address: text, port: defaultPort }
  const [, bracketed, plain, digits] = /^(?:\[([^\]]+)\]|([\w.-]+))(?::(\d+))?$/.exec(text) ?? []
  const endpoint = {
    address: bracketed ?? plain ?? '',
    port: digits === undefined ? defaultPort : Number(digits),
  }
  if (!isAddress(endpoint.address) || !isPort(endpoint.port))
    throw bad(`has ${JSON.stringify(member)}, which is no name or address`)
  return endpoint
}

export const isAddress = (text: string): boolean =>
  typeof text === 'string' &&
  text.length <= ADDRESS_MAX &&
  (parseAddress(text) !== null || /^[\w.-]+$/.test(text))

const badMembers = (problem: string): StackError =>
  new StackError('ERR_BAD_ARGUMENT', `members ${problem}`, {
    hint: "as in members: ['n1', '10.0.0.2', '10.0.0.3:7000']",
  })

/** Finds the address at which the other members reach this one. */
import { addressesOfHost } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { MemberAddress } from '../../store/client/identity.ts'

export interface OwnAddressOptions {
  readonly port: number
  /** As the user gave it. */
  readonly address?: string | undefined
  /** Of the node; undefined on the kernel's sockets. */
  readonly addresses?: readonly string[] | undefined
}

/**
 * It asks no name server, so that a member starts while there is none.
 * @returns also the entry of `listed` that is this member, if that is certain
 * @throws StackError `ERR_BAD_ARGUMENT` if the address is not given, and cannot be known
 */
export function ownAddress(
  { hosts = {} }: SocketHost,
  listed: readonly MemberAddress[],
  { port, address, addresses }: OwnAddressOptions,
): { readonly address: string; readonly own: MemberAddress | undefined } {
  const onPort = listed.filter(endpoint => endpoint.port === port)
  const isLocal = (endpoint: MemberAddress): boolean =>
    [endpoint.address, ...addressesOfHost(hosts, endpoint.address)].some(one => addresses?.includes(one))
  const own = onPort.find(endpoint => endpoint.address === address) ?? onPort.find(isLocal)
  const fallback =
    addresses !== undefined || listed.length === 0 ? (addresses?.[0] ?? '127.0.0.1') : undefined
  const known = address ?? own?.address ?? fallback ?? (onPort.length === 1 ? onPort[0]!.address : undefined)
  if (known !== undefined) return { address: known, own }
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `members has ${onPort.length} entries with this member's port ${port}`,
    {
      hint: 'say which member this is, with the options "address" and "port"',
    },
  )
}

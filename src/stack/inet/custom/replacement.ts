/** Decides whether a user's protocol takes the place of the built-in TCP or UDP. */
import { StackError } from '../../base/errors.ts'
import { IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import type { KindName } from '../../checks/kinds.ts'
import type { ProtocolHost, Replaceable } from '../../transport/custom.ts'
import type { ProtocolClaim } from './types.ts'

const PLACES = [
  { place: 'tcp', ip: IPPROTO_TCP, kind: 'transport', call: 'defineTransport' },
  { place: 'udp', ip: IPPROTO_UDP, kind: 'protocol', call: 'defineProtocol' },
] as const

/**
 * @returns the built-in protocol that the definition replaces on this stack, or null
 * @throws StackError if the definition and the key `replace` disagree
 */
export function placeOf(
  { replace }: Pick<ProtocolHost, 'replace'>,
  given: KindName,
  { name, over }: { readonly name: string; readonly over: ProtocolClaim },
): Replaceable | null {
  for (const { place, ip, kind, call } of PLACES) {
    const isClaimed = 'ip' in over && over.ip === ip
    const isNamed = replace[place] === name
    if (!isClaimed && !isNamed) continue
    if (!isClaimed || given !== kind)
      throw new StackError(
        'ERR_BAD_CONFIG',
        `${name}: only a definition from ${call} with over: { ip: ${ip} } can replace ${place.toUpperCase()}`,
      )
    if (isNamed) return place
    const owner = replace[place] ?? `the built-in ${place.toUpperCase()}`
    throw new StackError(
      'ERR_ADDR_IN_USE',
      `${name}: IP protocol ${ip} is taken by ${owner}; to take its place, give the node "replace: {${place}: ${name}}"`,
    )
  }
  return null
}

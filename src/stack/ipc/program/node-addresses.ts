/** The relay's questions about the node's own addresses. */
import {
  type IpAddress,
  isLoopback,
  parseAddress,
  parsePrefix,
  sameAddress,
} from '../../base/address/address.ts'
import { Stream } from '../../streams/stream.ts'
import type { EndpointNames } from '../../transport/datagram-end.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'
import type { IpcClient } from '../interface.ts'
import { sortDestinations } from './address-order.ts'

/** An arbitrary port, since nothing is sent to it. */
const DISCARD_PORT = 9
/** Maximum addresses sorted per name. Further ones follow in their original order. */
const SORTED_MAX = 64

async function udpIoctl(
  client: IpcClient,
  options: object,
  command: string,
  argument?: object,
): Promise<unknown> {
  const stream = Stream.open(client.runtime, 'udp', { name: 'addresses', options })
  try {
    return await stream.ioctl(command, argument)
  } finally {
    stream.close()
  }
}

export const nodeLinks = (client: IpcClient): Promise<readonly LinkAddresses[]> =>
  udpIoctl(client, {}, 'udp.links') as Promise<readonly LinkAddresses[]>

/** Finds the source address by connecting a UDP socket, as the C library does. @returns null if there is no route */
async function sourceFor(client: IpcClient, address: string): Promise<IpAddress | null> {
  const family = address.includes(':') ? 6 : 4
  const names = await udpIoctl(client, { family }, 'udp.connect', { address, port: DISCARD_PORT }).catch(
    () => null,
  )
  return parseAddress((names as EndpointNames | null)?.local?.address ?? '')
}

/** @param onlyConfigured - if the node has addresses of one family only, leave the other one out (AI_ADDRCONFIG) */
export async function sortAddresses(
  client: IpcClient,
  addresses: readonly string[],
  onlyConfigured: boolean,
): Promise<readonly string[]> {
  const first = addresses.slice(0, SORTED_MAX)
  const [links, ...sources] = await Promise.all([
    nodeLinks(client),
    ...first.map(each => sourceFor(client, each)),
  ])
  const own = links.flatMap(link => link.addresses.flatMap(cidr => parsePrefix(cidr) ?? []))
  const destinations = first.map((text, i) => {
    const address = sources[i] ?? null
    const length = own.find(each => address !== null && sameAddress(each.address, address))?.length ?? 0
    return { text, address: parseAddress(text)!, source: address === null ? null : { address, length } }
  })
  const sorted = [...sortDestinations(destinations).map(({ text }) => text), ...addresses.slice(SORTED_MAX)]
  const families = new Set(own.filter(each => !isLoopback(each.address)).map(each => each.address.family))
  const usable = sorted.filter(each => families.has(each.includes(':') ? 6 : 4))
  return onlyConfigured && usable.length > 0 ? usable : sorted
}

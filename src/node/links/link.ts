/** An open link, and what the drivers of all links share. */

import type { EtherOptions } from '../../stack/inet/ether/options.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { LinkConfig, NodeConfig, WireLinkConfig } from '../config/config.ts'
import type { WireguardLinkConfig } from '../config/schema.ts'
import type { NodeLoop } from '../loop/loop.ts'
import type { ImportedSettings } from './wireguard-link.ts'
import type { Wires } from './wires.ts'

export const ETHER = 'ether'

/** An open link. */
export interface NodeLink {
  readonly config: LinkConfig
  readonly stream: Stream
  /** Settings from a file of the link's own, which add to those of `config`. */
  readonly imported?: ImportedSettings
  /** False for a wire whose other end is not attached: it carries no packets. */
  readonly isJoined: () => boolean
  /** Closes the stream, which removes the device. */
  readonly close: () => void
}

export const always = (): boolean => true

/** Dependencies for opening links. */
export interface LinkContext {
  readonly loop: NodeLoop
  /** The folder to which paths in the configuration are relative. */
  readonly directory: string
  readonly wires: Wires
  readonly node: Pick<NodeConfig, 'kind' | 'name'>
  /** The node's open links, among which a multiplexor finds its lower links. */
  readonly links?: ReadonlyMap<string, NodeLink>
  /** True if the node has several processors, each with a queue of the device. */
  readonly multiQueue?: boolean
  /** The link's device, if a dead node's guard or the first processor has handed it over. The link then owns it. */
  readonly descriptor?: number | undefined
  /** True if the descriptor's device is set up, in a namespace that this process cannot enter. */
  readonly isSetUp?: boolean
}

export const isWireguard = (link: LinkConfig): link is WireguardLinkConfig => link.driver === 'wireguard'

/** The open links whose drivers use this lower link. */
export const linksAbove = (name: string, links: LinkContext['links']): NodeLink[] =>
  [...(links?.values() ?? [])].filter(({ config }) => config.driver === 'own' && config.lower.includes(name))

/** Pushes "ether" right above the driver, so that all other modules see IP packets. */
export function pushEther(
  stream: Stream,
  { dhcp, slaac, eager, neighbours }: Pick<WireLinkConfig, 'dhcp' | 'slaac' | 'eager' | 'neighbours'>,
  mac: string,
  hostName: string,
): void {
  const options: EtherOptions = { mac, dhcp, slaac, eager, hostName, ...(neighbours && { neighbours }) }
  stream.insert(ETHER, options, stream.bottom.next!)
}

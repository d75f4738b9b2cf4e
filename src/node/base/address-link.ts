/** What a network reports to services about the link of an address. */
import type { Stream } from '../../stack/streams/stream.ts'

/** The link that has an address, or that leads to it. */
export interface AddressLink {
  readonly name: string
  /** Whether IP uses the link's routes. */
  readonly isUp: boolean
  readonly stream: Stream
  /** Whether the address is in a subnet of the link. Otherwise a gateway's route, or no route, has chosen the link. */
  readonly isOnLink: boolean
  /** Whether it is a fixed address of this node. */
  readonly isOwn: boolean
  /** Whether this link has it as a virtual address. */
  readonly isHeld: boolean
}

/** The name of a packet's link in its comment, for links that share one interface of a pcapng file. */
import type { PcapngInterface, PcapngPacket } from './pcapng-reader.ts'

/** @param note - the rest of the comment; may be empty */
export const commentWithLink = (link: string, note: string): string =>
  note === '' ? `link ${link}` : `link ${link}; ${note}`

/** @returns the name of the link on which a packet was recorded; empty if the file has none */
export const linkOfPacket = ({ comment }: PcapngPacket, own: PcapngInterface | undefined): string =>
  /^link ([^;]+)/.exec(comment)?.[1] ?? own?.name ?? ''

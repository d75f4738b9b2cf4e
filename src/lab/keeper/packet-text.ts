/** The line of text for a captured packet. The decoders are those of the tools, so an entry point supplies them. */

export interface PacketTexts {
  /** @param size - of the whole packet, of which `bytes` may be only the beginning */
  packetLine(bytes: Uint8Array, size: number): string
  frameLine(bytes: Uint8Array, size: number): string
}

let load: () => Promise<PacketTexts>

export function givePacketTexts(given: () => Promise<PacketTexts>): void {
  load = given
}

export const packetTexts = (): Promise<PacketTexts> => load()

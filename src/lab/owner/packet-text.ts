/** The line of text for a captured packet. The decoders are those of the tools, so a feature supplies them. */
import { type Features, hooksOf } from '../../node/features.ts'

export interface PacketTexts {
  /** @param size - of the whole packet, of which `bytes` may be only the beginning */
  packetLine(bytes: Uint8Array, size: number): string
  frameLine(bytes: Uint8Array, size: number): string
}

export interface PacketTextHooks {
  /** Loads the decoder of packets, which belongs to the tools. The role of the feature `page`. */
  packetTexts?(): Promise<PacketTexts>
}

export const packetTexts = (features: Features): Promise<PacketTexts> =>
  hooksOf<PacketTextHooks>(features).find(feature => feature.packetTexts)!.packetTexts!()

/** Reads the first bytes of an IP packet for the timeline. */

export interface Dissection {
  readonly protocol: string
  readonly source: string
  readonly destination: string
  /** 0 if the protocol has no ports. */
  readonly sourcePort: number
  readonly destinationPort: number
  /** A text that is the same at the packet's sender and at its receiver. */
  readonly identity: string
  readonly payloadBytes: number
  /** The packet in a few words, without its ends: "SYN", "Raft: vote request". */
  readonly summary: string
  readonly fields: readonly (readonly [name: string, value: string])[]
}

const PROTOCOLS: Readonly<Record<number, string>> = { 1: 'icmp', 6: 'tcp', 17: 'udp' }

/** @param bytes - size of the whole packet */
export function dissect(head: Uint8Array, bytes: number): Dissection {
  const at = (head[0]! & 15) * 4
  const protocol = PROTOCOLS[head[9]!] ?? 'ip'
  const port = (offset: number): number =>
    protocol === 'tcp' || protocol === 'udp' ? (head[at + offset]! << 8) | head[at + offset + 1]! : 0
  const payloadBytes = bytes - at - (protocol === 'tcp' ? (head[at + 12]! >> 4) * 4 : 8)
  return {
    ...{ protocol, payloadBytes, sourcePort: port(0), destinationPort: port(2) },
    source: head.subarray(12, 16).join('.'),
    destination: head.subarray(16, 20).join('.'),
    identity: `${head.subarray(2, 6)} ${head.subarray(12, 20)} ${head.subarray(at, at + (protocol === 'tcp' ? 14 : 6))}`,
    summary: `${protocol}, ${payloadBytes} bytes`,
    fields: [['size', `${bytes} bytes`]],
  }
}

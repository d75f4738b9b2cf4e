/** The first bytes of an HTTP/2 connection, after which a balancer names its client in a frame (RFC 9113 §3.4, §5.5). */
import { CLIENTS_FRAME } from '../../../../stack/socket/forwarded.ts'

/** The part of the preface that looks like the head of a request. */
export const HTTP2_HEAD = 'PRI * HTTP/2.0\r\n\r\n'
const FRAME_OFFSET = `${HTTP2_HEAD}SM\r\n\r\n`.length
const FRAME_HEAD_BYTES = 9
const FRAME_BYTES_MAX = 16_384

/** @param text - as much as has arrived @returns the bytes that are missing to the end of the first frame; -1 if that is too long */
export function missingPrefaceBytes(text: string): number {
  const payloadAt = FRAME_OFFSET + FRAME_HEAD_BYTES
  if (text.length < payloadAt) return payloadAt - text.length
  const size = Buffer.from(text.slice(FRAME_OFFSET, FRAME_OFFSET + 3), 'latin1').readUIntBE(0, 3)
  return size > FRAME_BYTES_MAX ? -1 : payloadAt + size - text.length
}

export function clientsFrame(clients: string): string {
  const head = Buffer.alloc(FRAME_HEAD_BYTES)
  head.writeUIntBE(clients.length, 0, 3)
  head[3] = CLIENTS_FRAME
  return head.toString('latin1') + clients
}

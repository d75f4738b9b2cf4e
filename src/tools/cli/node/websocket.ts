/** The server's end of a WebSocket, with as much of RFC 6455 as debuggers use: text messages without extensions. */
import { createHash } from 'node:crypto'
import type { Duplex } from 'node:stream'

/** RFC 6455 §1.3. */
const KEY_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'
/** Longest message from a client, in bytes. A longer one ends the connection. */
export const MESSAGE_BYTES_MAX = 16 * 1024 * 1024

// RFC 6455 §5.2.
const [FINAL, MASKED, OPCODE, LENGTH] = [0x80, 0x80, 0x0f, 0x7f]
const [TEXT, CLOSE, PING, PONG] = [1, 8, 9, 10]
const [LENGTH_16, LENGTH_64] = [126, 127]
const MASK_BYTES = 4

const lengthBytesOf = (code: number): number => (code === LENGTH_64 ? 8 : code === LENGTH_16 ? 2 : 0)

function frameOf(opcode: number, payload: Buffer): Buffer {
  const { length } = payload
  const code = length < LENGTH_16 ? length : length <= 0xffff ? LENGTH_16 : LENGTH_64
  const head = Buffer.alloc(2 + lengthBytesOf(code))
  head.set([FINAL | opcode, code])
  if (code === LENGTH_16) head.writeUInt16BE(length, 2)
  if (code === LENGTH_64) head.writeBigUInt64BE(BigInt(length), 2)
  return Buffer.concat([head, payload])
}

/** @returns null until the lengths have arrived */
function boundsOf(bytes: Buffer): { payloadOffset: number; payloadBytes: number } | null {
  const code = (bytes[1] ?? 0) & LENGTH
  const payloadOffset = 2 + lengthBytesOf(code) + MASK_BYTES
  if (bytes.length < payloadOffset) return null
  if (code === LENGTH_64) return { payloadOffset, payloadBytes: Number(bytes.readBigUInt64BE(2)) }
  return { payloadOffset, payloadBytes: code === LENGTH_16 ? bytes.readUInt16BE(2) : code }
}

export const sendText = (socket: Duplex, text: string): void =>
  void socket.write(frameOf(TEXT, Buffer.from(text)))

/** Answers the request for an upgrade, and reads messages until the socket closes. @param key - `Sec-WebSocket-Key` */
export function acceptWebSocket(socket: Duplex, key: string, onMessage: (text: string) => void): void {
  const accept = createHash('sha1').update(`${key}${KEY_SUFFIX}`).digest('base64')
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
  )
  let unread = Buffer.alloc(0)
  let message = Buffer.alloc(0)
  const onFrame = (first: number, payload: Buffer): void => {
    const opcode = first & OPCODE
    if (opcode === CLOSE) socket.end(frameOf(CLOSE, payload.subarray(0, 2)))
    if (opcode === PING) socket.write(frameOf(PONG, payload))
    if (opcode >= CLOSE) return
    message = Buffer.concat([message, payload])
    if ((first & FINAL) === 0) return
    onMessage(message.toString())
    message = Buffer.alloc(0)
  }
  socket.on('end', () => socket.end())
  socket.on('data', (chunk: Buffer) => {
    unread = Buffer.concat([unread, chunk])
    for (let bounds = boundsOf(unread); bounds !== null; bounds = boundsOf(unread)) {
      const { payloadOffset, payloadBytes } = bounds
      if ((unread[1]! & MASKED) === 0 || message.length + payloadBytes > MESSAGE_BYTES_MAX)
        return void socket.destroy()
      if (unread.length < payloadOffset + payloadBytes) return
      const payload = unread.subarray(payloadOffset, payloadOffset + payloadBytes)
      for (let at = 0; at < payloadBytes; at++)
        payload[at]! ^= unread[payloadOffset - MASK_BYTES + (at % MASK_BYTES)]!
      onFrame(unread[0]!, payload)
      unread = unread.subarray(payloadOffset + payloadBytes)
    }
  })
}

/** gRPC message framing: each message is prefixed with a compression flag and its length. */
import { Encoder } from '../protobuf/encode.ts'
import type { MessageType } from '../protobuf/fields.ts'
import { GrpcError } from './status.ts'

const MESSAGE_HEAD_BYTES = 5
const encoder = new Encoder()

/** Encodes a message with its gRPC prefix. */
export function framed<T>(type: MessageType<T>, message: Partial<T>): Buffer {
  const bytes = encoder.encode(type, message, MESSAGE_HEAD_BYTES)
  bytes[0] = 0
  bytes.writeUInt32BE(bytes.length - MESSAGE_HEAD_BYTES, 1)
  return bytes
}

/** The prefix of a message that is sent in chunks. */
export function frameHead(size: number): Buffer {
  const head = Buffer.alloc(MESSAGE_HEAD_BYTES)
  head.writeUInt32BE(size, 1)
  return head
}

export class MessageReader {
  private readonly maxBytes: number
  private readonly head = Buffer.allocUnsafe(MESSAGE_HEAD_BYTES)
  private headBytes = 0
  private message: Buffer | null = null
  private messageBytes = 0

  /** @param maxBytes - maximum message size */
  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /** Whether the input so far ends at a message boundary. */
  get isAtBoundary(): boolean {
    return this.headBytes === 0
  }

  /**
   * @param bytes - copied, not retained
   * @param onMessage - receives each message in its own buffer
   * @throws GrpcError
   */
  read(bytes: Buffer, onMessage: (message: Buffer) => void): void {
    for (let at = 0; at < bytes.length;) {
      if (this.message === null) {
        const size = bytes.copy(this.head, this.headBytes, at)
        this.headBytes += size
        at += size
        if (this.headBytes < MESSAGE_HEAD_BYTES) return
        this.begin()
      }
      const size = bytes.copy(this.message!, this.messageBytes, at)
      this.messageBytes += size
      at += size
      if (this.messageBytes === this.message!.length) this.end(onMessage)
    }
  }

  private begin(): void {
    const size = this.head.readUInt32BE(1)
    if (this.head[0] !== 0)
      throw this.head[0] === 1
        ? new GrpcError('INTERNAL', 'grpc: compressed flag set with identity or empty encoding')
        : new GrpcError('INTERNAL', `grpc: received unexpected payload format ${this.head[0]}`)
    if (size > this.maxBytes)
      throw new GrpcError(
        'RESOURCE_EXHAUSTED',
        `grpc: received message larger than max (${size} vs. ${this.maxBytes})`,
      )
    this.message = Buffer.allocUnsafeSlow(size)
    this.messageBytes = 0
  }

  private end(onMessage: (message: Buffer) => void): void {
    const message = this.message!
    this.message = null
    this.headBytes = 0
    onMessage(message)
  }
}

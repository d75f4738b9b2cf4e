/**
 * The protocol between `putnext console` and `services.console`. A frame is a kind (1 byte), a length (2 bytes,
 * big-endian) and that many bytes: data, or a message in JSON. The client sends one request, and waits for `ready`. The
 * server's last message is `end` or `error`. Both sides ignore unknown kinds and keys.
 */
import * as v from 'valibot'
import { StackError } from '../../../stack/base/errors.ts'

export const FRAME_MESSAGE = 1
/** Input of the client, or output for its stdout. The server sends an empty one as a heartbeat. */
export const FRAME_DATA = 2
export const FRAME_STDERR = 3

const HEADER_BYTES = 3
const PAYLOAD_BYTES_MAX = 65_535
/** Interval of the server's heartbeats, in ms. A client disconnects after a minute without one. */
export const HEARTBEAT_MS = 10_000

const count = v.pipe(v.number(), v.integer(), v.minValue(0))
const cells = v.pipe(count, v.minValue(1), v.maxValue(10_000))
const size = v.object({ columns: cells, rows: cells })
const command = v.pipe(
  v.array(v.pipe(v.string(), v.excludes('\0'))),
  v.check(([program]) => Boolean(program)),
)

/** The form of a console's name: a terminal of the node file, `shell` or `shell:NAME`. */
export const CONSOLE_NAME = /^(?:shell:)?[a-z0-9][a-z0-9_.-]{0,31}$/

const clientMessage = v.variant('type', [
  v.object({
    type: v.literal('join'),
    console: v.pipe(v.string(), v.regex(CONSOLE_NAME)),
    watch: v.boolean(),
    /** Absent if the client has no terminal. */
    size: v.optional(size),
    term: v.optional(v.pipe(v.string(), v.regex(/^\w[\w.+-]{0,63}$/))),
    /** Runs on a new terminal, in place of a shell. */
    command: v.optional(command),
  }),
  /** Runs a command with pipes; the shell by default. */
  v.object({ type: v.literal('run'), command: v.optional(command) }),
  v.object({ type: v.literal('log'), follow: v.boolean() }),
  v.object({ type: v.picklist(['plumbing', 'list', 'input-end']) }),
  v.object({ type: v.literal('resize'), size }),
])

const serverMessage = v.variant('type', [
  v.object({ type: v.literal('ready') }),
  v.object({ type: v.literal('notice'), text: v.string() }),
  v.object({ type: v.literal('end'), exitCode: v.pipe(count, v.maxValue(255)) }),
  v.object({ type: v.literal('error'), code: v.string(), message: v.string(), hint: v.optional(v.string()) }),
])

export type ConsoleClientMessage = v.InferOutput<typeof clientMessage>
export type ConsoleServerMessage = v.InferOutput<typeof serverMessage>
export type ConsoleJoin = Extract<ConsoleClientMessage, { type: 'join' }>

/** One item of the answer to `list`. The answers to `list`, `log` and `plumbing` are data: lines of JSON. */
export interface ListedConsole {
  readonly name: string
  readonly kind: 'shell' | 'device' | 'program' | 'command'
  /** Start of its session in ISO 8601; null if none runs. */
  readonly since: string | null
  readonly people: readonly string[]
}

function parse<T>(schema: v.GenericSchema<unknown, T>, payload: Buffer): T {
  try {
    return v.parse(schema, JSON.parse(payload.toString()))
  } catch (cause) {
    const hint = 'check the port, and that both sides run the same version of Putnext'
    throw new StackError('ERR_PROTOCOL', 'a message of the console is malformed or unknown', { cause, hint })
  }
}

/** @throws StackError `ERR_PROTOCOL` */
export const parseClientMessage = (payload: Buffer): ConsoleClientMessage => parse(clientMessage, payload)
/** @throws StackError `ERR_PROTOCOL` */
export const parseServerMessage = (payload: Buffer): ConsoleServerMessage => parse(serverMessage, payload)

/** Encodes bytes as one frame, or as several if they are too many. */
export function encodeFrames(kind: number, bytes: Uint8Array): Buffer {
  const parts: Uint8Array[] = []
  for (let at = 0; at === 0 || at < bytes.length; at += PAYLOAD_BYTES_MAX) {
    const part = bytes.subarray(at, at + PAYLOAD_BYTES_MAX)
    parts.push(Uint8Array.of(kind, part.length >> 8, part.length), part)
  }
  return Buffer.concat(parts)
}

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function messageFrame(message: ConsoleClientMessage | ConsoleServerMessage): Buffer {
  const payload = Buffer.from(JSON.stringify(message))
  if (payload.length <= PAYLOAD_BYTES_MAX) return encodeFrames(FRAME_MESSAGE, payload)
  throw new StackError('ERR_MSG_TOO_LONG', 'the command is longer than 64 KiB', {
    hint: 'pipe it into the shell',
  })
}

export class ConsoleFrames {
  private rest: Buffer = Buffer.alloc(0)

  /** Returns the frames that these bytes complete. */
  read(bytes: Buffer): [kind: number, payload: Buffer][] {
    const frames: [number, Buffer][] = []
    let rest = this.rest.length === 0 ? bytes : Buffer.concat([this.rest, bytes])
    while (rest.length >= HEADER_BYTES) {
      const end = HEADER_BYTES + rest.readUInt16BE(1)
      if (rest.length < end) break
      frames.push([rest[0]!, rest.subarray(HEADER_BYTES, end)])
      rest = rest.subarray(end)
    }
    this.rest = rest
    return frames
  }
}

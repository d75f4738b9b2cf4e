/** The messages of TFTP (RFC 1350) and its options: RFC 2347, 2348, 2349 and 7440. */

const READ = 1
const WRITE = 2
const DATA = 3
const ACK = 4
const ERROR = 5
const OPTIONS_ACK = 6
export const TFTP_HEADER_BYTES = 4

export const TFTP_ERRORS = { other: 0, notFound: 1, access: 2, illegal: 4 } as const

const BLOCK_BYTES = 512
const BLOCK_BYTES_MIN = 8
const TIMEOUT_SECONDS_MAX = 255
/**
 * Largest window, in blocks and in bytes. The server lowers a larger request, and also a block size that does not fit
 * the link's MTU.
 */
const WINDOW_BLOCKS_MAX = 64
export const WINDOW_BYTES_MAX = 65_464

export interface TftpRead {
  readonly kind: 'read'
  readonly path: string
  /** True in the mode `netascii`. */
  readonly isText: boolean
  /** The options that have a number as their value, by their names in lower case. */
  readonly options: ReadonlyMap<string, number>
}

export type TftpMessage =
  | TftpRead
  | { readonly kind: 'ack'; readonly block: number }
  | { readonly kind: 'write' | 'error' | 'malformed' }

export function readTftp(bytes: Buffer): TftpMessage {
  const operation = bytes.length < TFTP_HEADER_BYTES ? 0 : bytes.readUInt16BE(0)
  if (operation === ACK) return { kind: 'ack', block: bytes.readUInt16BE(2) }
  if (operation !== READ)
    return { kind: operation === WRITE ? 'write' : operation === ERROR ? 'error' : 'malformed' }
  const [path = '', mode = '', ...rest] = bytes.toString('utf8', 2).split('\0').slice(0, -1)
  if (!/^(octet|netascii)$/i.test(mode)) return { kind: 'malformed' }
  const options = new Map<string, number>()
  for (let i = 0; i + 1 < rest.length; i += 2)
    if (/^\d{1,10}$/.test(rest[i + 1]!)) options.set(rest[i]!.toLowerCase(), Number(rest[i + 1]))
  return { kind: 'read', path, isText: mode.toLowerCase() === 'netascii', options }
}

function emit(operation: number, number: number | null, content: Uint8Array): Buffer {
  const head = number === null ? [0, operation] : [0, operation, number >> 8, number]
  return Buffer.concat([Uint8Array.from(head), content])
}

/** After 65,535 the block number goes on with 0, as clients expect. */
export const emitData = (block: number, data: Uint8Array): Buffer => emit(DATA, block % 0x10000, data)

export const emitError = (code: number, text: string): Buffer => emit(ERROR, code, Buffer.from(`${text}\0`))

export interface TftpOptions {
  readonly blockBytes: number
  readonly windowBlocks: number
  readonly timeoutSeconds: number
  /** The message that confirms the options; null if none was accepted. */
  readonly confirmation: Buffer | null
}

/** Lowers options to the server's bounds, and ignores invalid ones. @param payloadMax - largest block that fits the link */
export function negotiateOptions({ options }: TftpRead, fileBytes: number, payloadMax: number): TftpOptions {
  const agreed = new Map<string, number>()
  const accept = (name: string, min: number, max: number): number | undefined => {
    const wanted = options.get(name) ?? -1
    if (wanted >= min) agreed.set(name, Math.min(wanted, max))
    return agreed.get(name)
  }
  const blockBytes = accept('blksize', BLOCK_BYTES_MIN, Math.min(payloadMax, WINDOW_BYTES_MAX)) ?? BLOCK_BYTES
  const windowBlocks =
    accept('windowsize', 1, Math.min(WINDOW_BLOCKS_MAX, Math.floor(WINDOW_BYTES_MAX / blockBytes))) ?? 1
  // RFC 2349: a timeout is accepted as it is, or not at all.
  if ((options.get('timeout') ?? 0) <= TIMEOUT_SECONDS_MAX) accept('timeout', 1, TIMEOUT_SECONDS_MAX)
  // curl rejects a size of 0.
  if (options.has('tsize') && fileBytes > 0) agreed.set('tsize', fileBytes)
  const text = [...agreed].map(([name, value]) => `${name}\0${value}\0`).join('')
  const confirmation = text === '' ? null : emit(OPTIONS_ACK, null, Buffer.from(text))
  return { blockBytes, windowBlocks, timeoutSeconds: agreed.get('timeout') ?? 1, confirmation }
}

/** RFC 764: a line ends with CR LF, and a CR alone is followed by a zero. */
export const toNetascii = (bytes: Buffer): Buffer =>
  Buffer.from(
    bytes.toString('latin1').replace(/[\r\n]/g, one => (one === '\n' ? '\r\n' : '\r\0')),
    'latin1',
  )

/** Arguments and replies as bytes. A reply's first byte says how the call ended. */
import { crc32c } from '../../stack/base/crc32c.ts'
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { bytesText } from '../../stack/base/text/quantities.ts'
import type { StateMachine } from './definition.ts'
import { ERROR_PROPERTIES_BYTES_MAX, VALUE_BYTES_MAX } from './limits.ts'
import { describeThrown, extraProperties, type ThrownInfo } from './thrown.ts'
import { decodeValue } from './values/reader.ts'
import { CborWriter, NotPlain, TooLarge } from './values/writer.ts'

const RESULT = 0
const COMMAND_THREW = 1
const QUERY_THREW = 2
/** Putnext's own error, for a call that had no effect. */
const REFUSED = 3
/** Putnext's own error, for a call that may have had its effect. */
const FAILED = 4
const SESSION_ENDED = 5
/** Putnext's own error, for a command that is done. */
const NO_RESULT = 6

export const EXPIRED: Uint8Array = Uint8Array.of(SESSION_ENDED)

/** The messages of these errors often come from V8, and differ between versions of Node.js. */
const ENGINE_ERRORS = ['TypeError', 'RangeError', 'SyntaxError', 'ReferenceError']

/** Null while in use: a getter of the value may start another call. */
let idleWriter: CborWriter | null = null

function encode(kind: number | null, value: unknown, codec?: StateMachine['codec']): Uint8Array {
  const writer = idleWriter ?? new CborWriter(VALUE_BYTES_MAX)
  idleWriter = null
  try {
    if (kind !== null) writer.byte(kind)
    if (codec === undefined || value === undefined) writer.value(value)
    else {
      const bytes = codec.encode(value)
      if (!ArrayBuffer.isView(bytes) || bytes.BYTES_PER_ELEMENT !== 1)
        throw new TypeError('codec.encode must return a Uint8Array')
      writer.byteString(bytes)
    }
    // Replies are kept for retries, and arguments only until they are answered.
    return writer.take(kind === null)
  } finally {
    writer.length = 0
    idleWriter = writer
  }
}

/** The value shares no memory with `bytes`. */
export function decodeArgument({ codec }: StateMachine, bytes: Uint8Array, offset = 0): unknown {
  const value = decodeValue(bytes, offset)
  if (codec === undefined || value === undefined) return value
  if (!Buffer.isBuffer(value)) throw new TypeError('the bytes were written without the codec')
  return codec.decode(value)
}

/** @param subject - begins the message @param root - begins the path */
export function encodingError(error: unknown, subject: string, root: string): StackError {
  if (error instanceof TooLarge)
    return new StackError('ERR_MSG_TOO_LONG', `${subject} exceeds ${bytesText(VALUE_BYTES_MAX)}`, {
      hint: 'split the data over several calls',
    })
  const isNotPlain = error instanceof NotPlain
  const reason = isNotPlain ? error.describe(root) : describeThrown(error).message
  return new StackError(
    'ERR_BAD_ARGUMENT',
    `${subject} cannot be encoded: ${reason}`,
    isNotPlain ? { hint: 'use plain values, or give the state machine a codec' } : { cause: error },
  )
}

/** @throws StackError `ERR_BAD_ARGUMENT` with the path of what is not plain, `ERR_MSG_TOO_LONG` */
export function encodeArgument(machine: StateMachine, name: string, argument: unknown): Uint8Array {
  try {
    return encode(null, argument, machine.codec)
  } catch (error) {
    throw encodingError(error, `the argument of ${machine.name}.${name}`, 'argument')
  }
}

const UNDEFINED_RESULT = encode(RESULT, undefined)

/** @throws an error for {@link encodingError} */
export const resultReply = (machine: StateMachine, result: unknown): Uint8Array =>
  result === undefined ? UNDEFINED_RESULT : encode(RESULT, result, machine.codec)

/** An error in a reply. Each of its other properties is encoded by itself, as `[key, value]`. */
interface SentError extends ThrownInfo {
  readonly properties?: readonly Uint8Array[]
}

export function thrownReply(thrown: unknown, isCommand: boolean): Uint8Array {
  const properties: Uint8Array[] = []
  let bytesLeft = ERROR_PROPERTIES_BYTES_MAX
  for (const property of extraProperties(thrown))
    try {
      const bytes = encode(null, property)
      if (bytes.length > bytesLeft) continue
      bytesLeft -= bytes.length
      properties.push(bytes)
    } catch {
      // The error arrives without what is not plain.
    }
  const sent: SentError = { ...describeThrown(thrown), ...(properties.length > 0 && { properties }) }
  return encode(isCommand ? COMMAND_THREW : QUERY_THREW, sent)
}

const internalErrorReply = (kind: number, { code, message, hint }: StackError): Uint8Array =>
  encode(kind, [code, message, hint])

/** The call had no effect. */
export const refusalReply = (error: StackError): Uint8Array => internalErrorReply(REFUSED, error)

/** The command is done, but its result cannot be sent. */
export const noResultReply = (error: StackError): Uint8Array => internalErrorReply(NO_RESULT, error)

/** The call may have had its effect. */
export const unknownReply = (error: StackError): Uint8Array => internalErrorReply(FAILED, error)

/** Whether the command threw. All that it did outside the state must then be dropped. */
export const hasThrown = (reply: Uint8Array): boolean => reply[0] === COMMAND_THREW

/** What members compare of a reply. */
export function hashOfReply(reply: Uint8Array): number {
  if (reply[0] === RESULT) return crc32c(reply)
  // Putnext's own messages may be reworded, and members may run different releases.
  if (reply[0] !== COMMAND_THREW) return reply[0]!
  const { properties, ...thrown } = decodeValue(reply, 1) as SentError
  if (ENGINE_ERRORS.includes(thrown.name)) return crc32c(encode(null, thrown.name))
  // The hashes in logs do not cover the other properties.
  return crc32c(properties === undefined ? reply : encode(COMMAND_THREW, thrown))
}

export const isRefusal = (reply: Uint8Array): boolean => reply[0] === REFUSED
/** Whether a command returned. Its result may still have been impossible to send. */
export const hasReturned = (reply: Uint8Array): boolean => reply[0] === RESULT || reply[0] === NO_RESULT

/** @param reply - of a command that has not returned */
export function failureText(reply: Uint8Array): string {
  const detail = decodeValue(reply, 1) as ThrownInfo | [ErrorCode, string]
  return Array.isArray(detail) ? detail[1] : `${detail.name}: ${detail.message}`
}

/** Whether the session had ended, so that this attempt did not run. An earlier attempt may have. */
export const isExpired = (reply: Uint8Array): boolean => reply[0] === SESSION_ENDED

/** Every error of a call has an `outcome`, as an `RpcError` does. */
export const withOutcome = (outcome: 'answered' | 'refused' | 'unknown', error: Error): Error =>
  Object.assign(error, { outcome })

/**
 * @returns the result of a command or query
 * @throws what it threw, with the same name, message, code and plain properties, and `mayHaveRun: true` for a command
 * @throws StackError with `mayHaveRun: false` if it was refused; `ERR_TIMED_OUT` with `true` if {@link isExpired}
 */
export function readReply(machine: StateMachine, reply: Uint8Array): unknown {
  const kind = reply[0]
  if (kind === RESULT) return decodeResult(machine, reply)
  if (kind === COMMAND_THREW || kind === QUERY_THREW) {
    const { name, message, code, properties = [] } = decodeValue(reply, 1) as SentError
    const own = Object.fromEntries(properties.map(bytes => decodeValue(bytes) as [string, unknown]))
    const mayHaveRun = kind === COMMAND_THREW
    const fields = { ...own, name, mayHaveRun, ...(code !== undefined && { code }) }
    throw withOutcome('answered', Object.assign(new Error(message), fields))
  }
  if (kind === REFUSED || kind === FAILED || kind === NO_RESULT) {
    const [code, message, hint] = decodeValue(reply, 1) as [ErrorCode, string, string | undefined]
    const error = new StackError(code, message, { mayHaveRun: kind !== REFUSED, ...(hint && { hint }) })
    throw withOutcome(kind === REFUSED ? 'refused' : kind === FAILED ? 'unknown' : 'answered', error)
  }
  const error = new StackError(
    kind === SESSION_ENDED ? 'ERR_TIMED_OUT' : 'ERR_PROTOCOL',
    kind === SESSION_ENDED
      ? `the state machine ${machine.name} no longer knows whether this call ran: its session has ended`
      : `the state machine ${machine.name} sent a reply of an unknown kind`,
    { mayHaveRun: true, hint: 'find out with a query before you repeat the call' },
  )
  throw withOutcome('unknown', error)
}

function decodeResult(machine: StateMachine, reply: Uint8Array): unknown {
  try {
    return decodeArgument(machine, reply, 1)
  } catch (cause) {
    const reason = describeThrown(cause).message
    const text = `a call of ${machine.name} is done, but its result cannot be decoded: ${reason}`
    throw withOutcome('answered', new StackError('ERR_PROTOCOL', text, { cause, mayHaveRun: true }))
  }
}

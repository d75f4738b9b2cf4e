/** Commands that move data: `write` and `send`, `read` and `recv`, `poll`, `ioctl`. */

import { patternByte } from '../../../stack/packet/build.ts'
import type { ScriptArguments } from './arguments.ts'
import { BlockingCall, type CallAttempt, type CallResult } from './call.ts'
import { readBlocking, readFd } from './commands-socket.ts'
import { Errno, Misuse } from './errno.ts'
import { fromHex, toHex } from './packet-fields.ts'
import type { ScriptSocket } from './script-socket.ts'
import type { Command } from './session.ts'
import { POLL_EVENTS } from './socket-state.ts'

/** Maximum bytes per call, limited by what fits in one reply line. */
export const TRANSFER_MAX = 3 * 1024 * 1024

/** The data to send: `data` (text), `hex`, or `size` bytes of test data. */
function readData(args: ScriptArguments): (socket: ScriptSocket) => Uint8Array {
  const given = ['data', 'hex', 'size'].filter(name => args.has(name))
  if (given.length !== 1) throw new Misuse('bad-argument', 'give one of data, hex, size')
  if (given[0] === 'size') {
    const size = args.integer('size', 0, TRANSFER_MAX)
    return socket => socket.nextBytes(size)
  }
  const bytes =
    given[0] === 'hex' ? fromHex(args.string('hex')) : new TextEncoder().encode(args.string('data'))
  return () => bytes
}

const FLAGS = ['MSG_DONTWAIT', 'MSG_MORE', 'MSG_OOB', 'MSG_NOSIGNAL', 'MSG_WAITALL'] as const

function readFlags(args: ScriptArguments): ReadonlySet<string> {
  const flags = args.strings('flags') ?? []
  const unknown = flags.find(flag => !(FLAGS as readonly string[]).includes(flag))
  if (unknown !== undefined)
    throw new Misuse('bad-argument', `flags: "${unknown}" is none of ${FLAGS.join(', ')}`)
  return new Set(flags)
}

/** Sends bytes. A blocking call completes when all are accepted; a non-blocking one sends what fits. */
const write: Command = args => {
  const fd = readFd(args)
  const data = readData(args)
  const flags = readFlags(args)
  const waits = flags.has('MSG_DONTWAIT') ? false : readBlocking(args)
  const isTestData = args.has('size')
  return session => {
    const socket = session.find(fd)
    const mayWait = waits ?? !socket.nonblock
    const bytes = data(socket)
    const sending = { sent: 0 }
    const done = (): CallResult => {
      if (isTestData) socket.consumeBytes(sending.sent)
      return { value: sending.sent }
    }
    const attempt = sendAll(socket, bytes, sending, done, flags)
    return new BlockingCall(attempt, {
      mayWait,
      timeoutUs: socket.sendTimeoutUs,
      onTimeout: () => {
        if (sending.sent === 0 && bytes.length > 0) throw new Errno('EAGAIN', 'no room')
        return done()
      },
      fd,
    })
  }
}

function sendAll(
  socket: ScriptSocket,
  bytes: Uint8Array,
  sending: { sent: number },
  done: () => CallResult,
  flags: ReadonlySet<string>,
): CallAttempt {
  return () => {
    try {
      sending.sent += socket.send(bytes.subarray(sending.sent), flags.has('MSG_OOB'), flags.has('MSG_MORE'))
    } catch (error) {
      // The bytes sent before the error count; the next call reports the error.
      if (sending.sent > 0 && error instanceof Errno) {
        socket.restoreError(error)
        return done()
      }
      throw error
    }
    return sending.sent === bytes.length ? done() : null
  }
}

/**
 * Reads at most `size` bytes; the value is 0 at EOF. `as` selects the output: `hex`, `text`, or `pattern`, which
 * reports whether the bytes continue the test data read so far.
 */
const read: Command = args => {
  const fd = readFd(args)
  const size = args.integer('size', 0, TRANSFER_MAX, 65_536)
  const format = args.choice('as', ['hex', 'text', 'pattern'], 'hex')
  const flags = readFlags(args)
  const waits = flags.has('MSG_DONTWAIT') ? false : readBlocking(args)
  return session => {
    const socket = session.find(fd)
    const into = new Uint8Array(size)
    const reading = { received: 0 }
    const show = (): CallResult => formatData(socket, into.subarray(0, reading.received), format)
    const attempt = receiveSome(socket, into, reading, flags.has('MSG_WAITALL'), show)
    return new BlockingCall(attempt, {
      mayWait: waits ?? !socket.nonblock,
      timeoutUs: socket.receiveTimeoutUs,
      onTimeout: () => {
        if (reading.received === 0) throw new Errno('EAGAIN', 'nothing waits')
        return show()
      },
      fd,
    })
  }
}

function receiveSome(
  socket: ScriptSocket,
  into: Uint8Array,
  reading: { received: number },
  all: boolean,
  show: () => CallResult,
): CallAttempt {
  return () => {
    while (reading.received < into.length || into.length === 0) {
      const got = receiveOrStop(socket, into, reading.received)
      if (got === null) break
      if (got === 'end' || into.length === 0) return show()
      reading.received += got
    }
    const enough = all ? reading.received === into.length : reading.received > 0
    return enough ? show() : null
  }
}

/** Receives more bytes. If some were already read, an error is saved for the next call instead of thrown. */
function receiveOrStop(socket: ScriptSocket, into: Uint8Array, have: number): number | 'end' | null {
  try {
    return socket.receive(into, have)
  } catch (error) {
    if (have === 0 || !(error instanceof Errno)) throw error
    socket.restoreError(error)
    return 'end'
  }
}

function formatData(socket: ScriptSocket, bytes: Uint8Array, format: 'hex' | 'text' | 'pattern'): CallResult {
  const value = bytes.length
  const position = socket.readOffset
  socket.readOffset += value
  if (format === 'text') return { value, text: new TextDecoder().decode(bytes) }
  if (format === 'hex') return { value, hex: toHex(bytes) }
  const wrong = bytes.findIndex((byte, i) => byte !== patternByte(position + i))
  return wrong < 0 ? { value, pattern: true } : { value, pattern: false, wrongAt: position + wrong }
}

/** Reports which of `events` are ready, waiting up to `ms` for one (-1: forever). */
const poll: Command = args => {
  const fd = readFd(args)
  const requested = args.strings('events') ?? ['POLLIN', 'POLLOUT', 'POLLRDHUP']
  const unknown = requested.find(event => !(POLL_EVENTS as readonly string[]).includes(event))
  if (unknown !== undefined)
    throw new Misuse('bad-argument', `events: "${unknown}" is none of ${POLL_EVENTS.join(', ')}`)
  const ms = args.integer('ms', -1, 0x7fff_ffff, 0)
  return session => {
    const socket = session.find(fd)
    const poll = (): CallResult => {
      const events = socket
        .poll()
        .filter(one => one === 'POLLERR' || one === 'POLLHUP' || requested.includes(one))
      return { value: events.length === 0 ? 0 : 1, events }
    }
    const attempt: CallAttempt = () => {
      const result = poll()
      return result.value === 0 ? null : result
    }
    return new BlockingCall(attempt, {
      mayWait: ms !== 0,
      timeoutUs: Math.max(0, ms) * 1_000,
      onTimeout: poll,
      fd,
    })
  }
}

/**
 * SIOCINQ: bytes that wait to be read. SIOCOUTQ: unacknowledged bytes. SIOCOUTQNSD: those among them not yet sent.
 * SIOCATMARK.
 */
const ioctl: Command = args => {
  const fd = readFd(args)
  const request = args.choice('request', ['SIOCINQ', 'SIOCOUTQ', 'SIOCOUTQNSD', 'SIOCATMARK'])
  return session => {
    const socket = session.find(fd)
    return { value: 0, result: socket.ioctl(request) }
  }
}

export const TRANSFER_COMMANDS: Readonly<Record<string, Command>> = {
  write,
  send: write,
  read,
  recv: read,
  poll,
  ioctl,
}

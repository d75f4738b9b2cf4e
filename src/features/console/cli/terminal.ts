/** Connects this process's input and output to a remote shell, command or terminal. */

import type { Duplex, Readable } from 'node:stream'
import type { ReadStream, WriteStream } from 'node:tty'
import { StackError } from '../../../stack/base/errors.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { EXIT_DONE, UsageError } from '../../../tools/cli/exit-codes.ts'
import {
  type ConsoleClientMessage,
  type ConsoleJoin,
  encodeFrames,
  FRAME_DATA,
  messageFrame,
} from '../service/protocol.ts'
import { connectConsole } from './connect.ts'
import { runExchange } from './exchange.ts'

const QUIET_MS = 1_000
/** Typed bytes that may wait for the connection. Further keys are dropped, so that the escape key is always read. */
const TYPED_BYTES_MAX = 16 * 1024 * 1024
/** Undoes what a full-screen program has set: its screen, a hidden cursor, marked pastes, the mouse, and colours. */
const RESET_MODES = '\x1b[?1047l\x1b[?25h\x1b[?2004l\x1b[?1000l\x1b[?1002l\x1b[?1003l\x1b[?1006l\x1b[0m'

/** Runs a command, or the shell, with pipes. @returns its exit code */
export async function runPiped(invocation: Invocation): Promise<number | undefined> {
  const { args, host, out, signal } = invocation
  const socket = await connectConsole(invocation)
  const request: ConsoleClientMessage = { type: 'run', command: commandOf(args.rest) }
  let stopInput = (): void => {}
  const handlers = {
    onReady(): void {
      stopInput = feed(host.stdin as Readable, socket, () =>
        socket.write(messageFrame({ type: 'input-end' })),
      )
    },
    onOutput: (bytes: Buffer, isStderr: boolean) =>
      isStderr ? new Promise(resolve => host.stderr.write(bytes, resolve)) : out.bytes(bytes),
    onNotice: (text: string) => out.note(text),
  }
  return (await runExchange(socket, request, handlers, signal).finally(() => stopInput())) ?? undefined
}

const commandOf = (words: readonly string[]): string[] | undefined =>
  words.length === 0 ? undefined : [...words]

/** Sends input at the pace of the connection. @returns a function that stops it */
function feed(input: Readable, socket: Duplex, onEnd: () => void): () => void {
  const send = (bytes: Buffer): void => {
    if (!socket.write(encodeFrames(FRAME_DATA, bytes))) input.pause()
  }
  const resume = (): void => void input.resume()
  const fail = (cause: Error): void =>
    void socket.destroy(new StackError('ERR_HOST', `stdin cannot be read: ${cause.message}`, { cause }))
  input.on('data', send).on('end', onEnd).on('error', fail)
  socket.on('drain', resume)
  if (input.readableEnded) onEnd()
  return () => {
    socket.off('drain', resume)
    input.off('data', send).off('end', onEnd).pause()
  }
}

/** @returns the byte that Ctrl and this key send; null for `none` */
function escapeByte(key: string): number | null {
  if (key === 'none') return null
  if (/^[a-z\\\]^_]$/i.test(key)) return key.charCodeAt(0) & 0x1f
  throw new UsageError(`--escape: "${key}" is not a key`, 'give a letter, one of ] \\ ^ _, or none')
}

function sizeOf({ columns = 0, rows = 0 }: Partial<WriteStream>): ConsoleJoin['size'] {
  return columns > 0 && rows > 0
    ? { columns: Math.min(columns, 10_000), rows: Math.min(rows, 10_000) }
    : undefined
}

/** Joins a shared terminal. @returns the exit code of its program, or 0 after leaving */
export async function joinTerminal(invocation: Invocation, name: string): Promise<number | undefined> {
  const { args, host, out, signal } = invocation
  const [keyboard, screen] = [host.stdin as ReadStream, host.stdout as WriteStream]
  const key = args.string('escape') ?? ']'
  const escapeKey = escapeByte(key)
  const [watch, command] = [args.flag('watch'), commandOf(args.rest)]
  const term = /^\w[\w.+-]{0,63}$/.exec(host.env['TERM'] ?? '')?.[0]
  const socket = await connectConsole(invocation)
  const left = new AbortController()
  const undo: (() => void)[] = []
  let quietTimer: NodeJS.Timeout | null = null

  const onKeys = (bytes: Buffer): void => {
    // A viewer's Ctrl-C cannot reach the session, so it leaves too.
    const at = bytes.findIndex(byte => byte === escapeKey || (watch && byte === 0x03))
    const typed = bytes.subarray(0, at < 0 ? bytes.length : at)
    if (!watch && socket.writableLength < TYPED_BYTES_MAX) socket.write(encodeFrames(FRAME_DATA, typed))
    if (at >= 0) left.abort()
  }
  const onResize = (): void => {
    const size = sizeOf(screen)
    if (size !== undefined) socket.write(messageFrame({ type: 'resize', size }))
  }
  const onInputEnd = (): void =>
    void socket.write(encodeFrames(FRAME_DATA, new Uint8Array()), () => {
      if (command === undefined && !socket.destroyed)
        quietTimer = setTimeout(() => left.abort(), args.number('wait') ?? QUIET_MS)
    })
  const handlers = {
    onReady(): void {
      screen.on('resize', onResize)
      undo.push(() => screen.off('resize', onResize))
      if (keyboard.isTTY !== true) return void (watch || undo.push(feed(keyboard, socket, onInputEnd)))
      if (escapeKey !== null) out.note(out.styleStderr('dim', `[Ctrl-${key.toUpperCase()} leaves]`))
      undo.push(enterRawMode(keyboard, onKeys))
    },
    onOutput(bytes: Buffer): Promise<void> {
      quietTimer?.refresh()
      return out.bytes(bytes)
    },
    onNotice(text: string): void {
      const shown = out.styleStderr('dim', `[${text}]`)
      out.note(keyboard.isTTY ? `\r\n${shown}\r` : shown)
    },
  }
  const request: ConsoleJoin = { type: 'join', console: name, watch, size: sizeOf(screen), term, command }
  let exitCode: number | null = null
  try {
    exitCode = await runExchange(socket, request, handlers, AbortSignal.any([signal, left.signal]))
  } finally {
    if (quietTimer !== null) clearTimeout(quietTimer)
    if (exitCode === null && undo.length > 0 && screen.isTTY) screen.write(`${RESET_MODES}\r\n`)
    for (const one of undo) one()
  }
  if (left.signal.aborted && keyboard.isTTY) out.note(out.styleStderr('dim', '[left; the session goes on]'))
  return exitCode ?? (left.signal.aborted ? EXIT_DONE : undefined)
}

/** Puts the local terminal into raw mode, so that all keys reach the remote one. @returns a function that undoes it */
function enterRawMode(keyboard: ReadStream, onKeys: (bytes: Buffer) => void): () => void {
  const { fd } = keyboard as { fd?: number }
  keyboard.setRawMode(true)
  // Node's raw mode still turns each line feed into two characters, which garbles full-screen programs.
  if (fd !== undefined) tryShim()?.terminalRaw?.(fd, 0)
  keyboard.on('data', onKeys).on('error', () => {})
  return () => void keyboard.off('data', onKeys).pause().setRawMode(false)
}

/** Messages on a byte stream, as lines of JSON. The launcher, the agents and the commands all use them. */

import type { Readable, Writable } from 'node:stream'
import { deserializeStackError, type SerializedError } from '../../stack/base/serialized-error.ts'
import { LineSplitter } from '../../stack/base/text/lines.ts'

/** Version of everything that the launcher, the agents and the commands send to each other. */
export const PROTOCOL_VERSION = 2

/** Longest message, in characters. The largest one has the whole topology. */
const MESSAGE_MAX = 256 * 2 ** 20

/** @returns false if the caller should wait for `drain` */
export const send = <T>(stream: Writable, message: T): boolean =>
  !stream.writable || stream.write(`${JSON.stringify(message)}\n`)

/**
 * Reads lines until the stream ends or breaks. The stream stays open for writing.
 * @param onBytes - called whenever something arrives, even part of a line
 */
export async function* readLines(stream: Readable, onBytes?: () => void): AsyncGenerator<string, void> {
  const splitter = new LineSplitter(MESSAGE_MAX)
  for await (const text of readText(stream)) {
    onBytes?.()
    yield* splitter.lines(text)
  }
}

export async function* readMessages<T>(stream: Readable): AsyncGenerator<T, void> {
  for await (const line of readLines(stream)) yield JSON.parse(line) as T
}

async function* readText(stream: Readable): AsyncGenerator<string, void> {
  try {
    yield* stream.setEncoding('utf8').iterator({ destroyOnReturn: false })
  } catch {
    // Every exchange has a last message, so its reader notices a broken stream as it notices an early end.
  }
}

/** From a process that does a long task. The last message has `result` or `error`. */
export interface TaskReply<T> {
  readonly say?: string
  readonly result?: T
  readonly error?: SerializedError
}

/** @returns the task's result, or undefined if the stream ends without one */
export async function readTaskResult<T>(
  stream: Readable,
  report: (text: string) => void,
): Promise<T | undefined> {
  for await (const reply of readMessages<TaskReply<T>>(stream)) {
    if (reply.error !== undefined) throw deserializeStackError(reply.error)
    if (reply.say === undefined) return reply.result
    report(reply.say)
  }
  return undefined
}

export const OUTPUT_NAMES = ['stdout', 'stderr'] as const

/** From a command to an agent. The first message has `argv` or `claim`. Bytes are in base64. */
export interface RunRequest {
  readonly version?: number
  readonly argv?: readonly string[]
  readonly cwd?: string
  /** Both outputs lead to one file. They then share one pipe, which keeps their order. */
  readonly isMerged?: boolean
  /** A number from `kept`. The agent answers with that pipe's bytes instead of messages. */
  readonly claim?: number
  /** Null ends the input. The next chunk may follow only after `wantsInput`, so a signal never waits behind input. */
  readonly stdin?: string | null
  readonly signal?: NodeJS.Signals
  /** The signal goes to the command's process group, as that of a terminal does. */
  readonly isForGroup?: boolean
}

/** From an agent to a command. The last message has `exitCode` or `error`. */
export interface RunReply {
  readonly stdout?: string
  readonly stderr?: string
  readonly wantsInput?: true
  readonly exitCode?: number
  /** Comes with `exitCode`: a number for each output that a background program still holds. */
  readonly kept?: { readonly stdout?: number; readonly stderr?: number }
  readonly error?: SerializedError
}

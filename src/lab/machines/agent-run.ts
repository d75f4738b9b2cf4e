/**
 * The agent's side of `runOnMachine`: runs one Putnext command, and passes on its streams, signals and exit code.
 *
 * The caller's first Ctrl-C sends SIGINT to the program's process group, and the second ends the group. Ctrl-Z does not
 * reach the program.
 */

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import type { Duplex, Readable } from 'node:stream'
import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises'
import { StackError } from '../../stack/base/errors.ts'
import { serializeError } from '../../stack/base/serialized-error.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { type PipedProgram, spawnPiped } from '../../stack/host/process/pipes.ts'
import { sendSignal, shellExitCode } from '../../stack/host/process/processes.ts'
import {
  OUTPUT_NAMES,
  PROTOCOL_VERSION,
  type RunReply,
  type RunRequest,
  readMessages,
  send,
} from './messages.ts'

/** Longest wait for the output to end after the command has, in ms. A background program may keep the pipes. */
const LAST_OUTPUT_MS = 200
/** Longest time that such a pipe waits for its new reader, in ms. Its output is then discarded. */
const UNCLAIMED_MS = 600_000
/** Time from SIGTERM to SIGKILL for a command whose caller is gone, in ms. */
const ORPHAN_MS = 2_000

/** The pipes that have outlived their commands, by the number with which a caller claims them. */
const retainedPipes = new Map<number, Readable>()
let lastPipeId = 0

function start({ version, argv = [], cwd = '.', isMerged }: RunRequest, stream: Duplex): PipedProgram {
  if (version !== PROTOCOL_VERSION)
    throw new StackError('ERR_PROTOCOL', 'another version of Putnext started this lab', {
      hint: 'use that version, or take the lab down and bring it up again',
    })
  const hasDirectory = existsSync(cwd)
  if (!hasDirectory) {
    const warning = `warning: the node's machine has no directory ${cwd}, so the command runs in ${process.cwd()}\n`
    send<RunReply>(stream, { stderr: Buffer.from(warning).toString('base64') })
  }
  const merging = isMerged ? ['/bin/sh', '-c', 'exec "$@" 2>&1', 'sh'] : []
  const [program, ...words] = [...merging, process.execPath, compiledFile('cli/main.js'), ...argv]
  return spawnPiped(program!, words, { hasInput: true, detached: true, cwd: hasDirectory ? cwd : undefined })
}

function retainPipe(pipe: Readable): number {
  const id = ++lastPipeId
  retainedPipes.set(id, pipe.removeAllListeners('data').pause())
  setTimeout(() => retainedPipes.delete(id) && pipe.resume(), UNCLAIMED_MS).unref()
  return id
}

/** Sends the bytes of a kept pipe as they are. If the reader quits, the pipe's writer gets SIGPIPE. */
async function forwardRetainedPipe(
  id: number,
  requests: AsyncIterator<RunRequest>,
  stream: Duplex,
): Promise<void> {
  const pipe = retainedPipes.get(id)
  retainedPipes.delete(id)
  if (pipe?.readable) pipe.pipe(stream)
  else stream.end()
  // The reader sends nothing more, so this waits for its end.
  await requests.next()
  pipe?.destroy()
  stream.destroy()
}

/** @returns the last reply, once all output of the command itself is sent */
async function forwardOutput(program: PipedProgram, stream: Duplex): Promise<RunReply> {
  const closed = OUTPUT_NAMES.map(name => new Promise(resolve => program[name].on('close', resolve)))
  const resume = (): void => {
    for (const name of OUTPUT_NAMES) program[name].resume()
  }
  stream.on('drain', resume).on('close', resume)
  for (const name of OUTPUT_NAMES)
    program[name].on('data', (bytes: Buffer) => {
      const hasRoom = send<RunReply>(stream, { [name]: bytes.toString('base64') })
      if (!hasRoom && isRunning(program.child)) program[name].pause()
    })
  const [code, signal] = await once(program.child, 'exit')
  resume()
  await Promise.race([Promise.all(closed), delay(LAST_OUTPUT_MS).then(() => nextTurn())])
  stream.off('drain', resume).off('close', resume)
  const open = stream.writable ? OUTPUT_NAMES.filter(name => program[name].readable) : []
  const retained = Object.fromEntries(open.map(name => [name, retainPipe(program[name])]))
  return { exitCode: shellExitCode(code, signal), kept: retained }
}

const isRunning = (child: ChildProcess): boolean =>
  child.pid !== undefined && child.exitCode === null && child.signalCode === null

async function forwardInput(
  requests: AsyncIterable<RunRequest>,
  { child, stdin: input }: PipedProgram,
  stream: Duplex,
): Promise<void> {
  input!.on('error', () => {})
  for await (const { stdin, signal, isForGroup } of requests) {
    if (signal !== undefined && isRunning(child)) sendSignal(isForGroup ? -child.pid! : child.pid!, signal)
    if (stdin === null) input!.end()
    else if (stdin !== undefined)
      input!.write(Buffer.from(stdin, 'base64'), error => {
        if (!error) send<RunReply>(stream, { wantsInput: true })
      })
  }
  if (!isRunning(child)) return
  // The caller is gone.
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    if (!sendSignal(-child.pid!, signal)) return
    await delay(ORPHAN_MS)
  }
}

export async function serveRun(stream: Duplex): Promise<void> {
  const requests = readMessages<RunRequest>(stream)
  try {
    const { value: first } = await requests.next()
    if (first?.claim !== undefined) return await forwardRetainedPipe(first.claim, requests, stream)
    if (first !== undefined) {
      const program = start(first, stream)
      // This fails only on a malformed request.
      forwardInput(requests, program, stream).catch(() => {})
      send<RunReply>(stream, await forwardOutput(program, stream))
    }
  } catch (error) {
    send<RunReply>(stream, { error: serializeError(error) })
  }
  stream.end(() => stream.destroy())
}

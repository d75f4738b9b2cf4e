/** Runs Putnext commands on the machines of a lab that was started with `lab up --on`, through the lab's launcher. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fstatSync } from 'node:fs'
import { connect } from 'node:net'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeStackError } from '../../stack/base/serialized-error.ts'
import { GroupSignalDetector } from '../../stack/host/process/foreground.ts'
import { withholdDescriptors } from '../../stack/host/process/processes.ts'
import { SOCKET_SAFE } from '../../stack/host/socket-file.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { agentSocket, labEndReason } from '../state/launcher-state.ts'
import { PROTOCOL_VERSION, type RunReply, type RunRequest, readMessages, send } from './messages.ts'

/** A destination of output, such as `process.stdout`. It must call `done`, which lets the next bytes come. */
export interface ByteSink {
  /** Its descriptor, to which the command's background programs go on writing after this process has ended. */
  readonly fd?: number
  write(bytes: Buffer, done: (error?: Error | null) => void): unknown
}

export interface MachineRunOptions {
  /** Without it, the command's input is empty. */
  readonly stdin?: NodeJS.ReadableStream | undefined
  readonly stdout?: ByteSink | undefined
  readonly stderr?: ByteSink | undefined
  /** When aborted, the command gets SIGINT, or the signal of this process's group. The call waits for its exit code. */
  readonly signal?: AbortSignal | undefined
}

const machineName = (directory: LabDirectory, machine: number): string =>
  directory.readTopology()?.machines?.names[machine] ?? String(machine + 1)

const writeToSink = (sink: ByteSink | undefined, base64: string | undefined): Promise<void> =>
  new Promise((resolve, reject) => {
    if (sink === undefined || base64 === undefined) resolve()
    else sink.write(Buffer.from(base64, 'base64'), error => (error ? reject(error) : resolve()))
  })

function isSameFile(one: number | undefined, other: number | undefined): boolean {
  if (one === undefined || other === undefined) return false
  const [a, b] = [fstatSync(one, SOCKET_SAFE), fstatSync(other, SOCKET_SAFE)]
  return a.dev === b.dev && a.ino === b.ino
}

/** Leaves a `cat` behind, which copies a background program's output until that program or the lab ends. */
async function forwardInBackground(
  path: string,
  claim: number | undefined,
  fd: number | undefined,
): Promise<void> {
  if (claim === undefined) return
  // A paused socket reads nothing, so `cat` gets every byte.
  const socket = connect(path).pause()
  try {
    await once(socket, 'connect')
    send<RunRequest>(socket, { claim })
    withholdDescriptors()
    const cat = spawn('cat', [], { cwd: '/', detached: true, stdio: [socket, fd ?? 'ignore', 'ignore'] })
    cat.unref()
    await once(cat, 'spawn')
  } finally {
    socket.destroy()
  }
}

/**
 * Runs `putnext ARGV...` on a machine, in this process's working directory if the machine has it. The command is ended
 * if this process ends first.
 * @param machine - index in `Topology.machines.names`
 * @returns the exit code
 * @throws StackError `ERR_CONN_RESET` if the lab ends first
 */
export async function runOnMachine(
  directory: LabDirectory,
  machine: number,
  argv: readonly string[],
  { stdin, stdout, stderr, signal }: MachineRunOptions = {},
): Promise<number> {
  signal?.throwIfAborted()
  const path = agentSocket(directory, machine)
  const socket = connect(path).on('error', () => {})
  const request = (message: RunRequest): void => void send(socket, message)
  const witness = signal === undefined || stdout?.fd === undefined ? null : new GroupSignalDetector()
  const interrupt = async (): Promise<void> => {
    const ofGroup = await witness?.groupSignal()
    request(ofGroup ? { signal: ofGroup, isForGroup: true } : { signal: 'SIGINT' })
  }
  const endInput = (): void => request({ stdin: null })
  const forwardInput = (bytes: Buffer | string): void => {
    stdin?.pause()
    request({ stdin: Buffer.from(bytes).toString('base64') })
  }
  request({
    version: PROTOCOL_VERSION,
    argv,
    cwd: process.cwd(),
    isMerged: isSameFile(stdout?.fd, stderr?.fd),
  })
  signal?.addEventListener('abort', interrupt)
  if (stdin === undefined || !stdin.readable) endInput()
  else stdin.on('data', forwardInput).on('end', endInput).on('error', endInput).resume()
  try {
    for await (const reply of readMessages<RunReply>(socket)) {
      if (reply.error !== undefined) throw deserializeStackError(reply.error)
      await forwardInBackground(path, reply.kept?.stdout, stdout?.fd)
      await forwardInBackground(path, reply.kept?.stderr, stderr?.fd)
      if (reply.exitCode !== undefined) return reply.exitCode
      if (reply.wantsInput) stdin?.resume()
      await writeToSink(stdout, reply.stdout)
      await writeToSink(stderr, reply.stderr)
    }
  } finally {
    signal?.removeEventListener('abort', interrupt)
    stdin?.off('data', forwardInput).off('end', endInput).off('error', endInput).pause()
    witness?.close()
    socket.destroy()
  }
  throw new StackError(
    'ERR_CONN_RESET',
    `the connection to the machine ${machineName(directory, machine)} was lost`,
    {
      hint: labEndReason(directory) ?? `see whether the lab is still up: putnext lab status ${directory.lab}`,
    },
  )
}

export const collector = (chunks: Buffer[]): ByteSink => ({
  write(bytes, done) {
    chunks.push(bytes)
    done()
  },
})

/** A command of one client, with pipes in place of a terminal. It loses no output, and ends when its client leaves. */
import { StackError } from '../../../stack/base/errors.ts'
import { type PipedProgram, spawnPiped, whenClosed } from '../../../stack/host/process/pipes.ts'
import { hangUpSession, shellExitCode, withholdDescriptors } from '../../../stack/host/process/processes.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import type { ConsoleClient } from './client.ts'
import { FRAME_DATA, FRAME_STDERR, type ListedConsole } from './protocol.ts'
import type { TerminalProgram } from './pty.ts'
import type { ConsoleRecorder } from './recorder.ts'
import { type ConsoleSession, endDetail } from './session.ts'
import { Transcript } from './transcript.ts'

/** Bytes of a command's output that are recorded. A backup through `tar` must not push out all other transcripts. */
const RECORDED_BYTES = 1024 * 1024
/** Exit codes of a shell for a program that is missing, and for one that it cannot start. */
const NOT_FOUND = 127
const NOT_STARTED = 126

export class PipedCommand implements ConsoleSession {
  readonly owner: PeerIdentity | null
  readonly ended: Promise<void>
  private readonly listed: ListedConsole
  private readonly client: ConsoleClient
  private readonly transcript: Transcript
  private readonly program: PipedProgram
  private readonly stopped = Promise.withResolvers<StackError>()
  private outputBytes = 0

  /** @throws StackError if no descriptors are left */
  constructor(name: string, program: TerminalProgram, client: ConsoleClient, recorder: ConsoleRecorder) {
    const { command, directory: cwd, env } = program
    this.owner = client.peer
    this.client = client
    this.listed = {
      name,
      kind: 'command',
      since: new Date(recorder.nowMs()).toISOString(),
      people: [client.name],
    }
    const onFailure = (error: StackError): void => this.stop(error)
    this.transcript = new Transcript(recorder, { name, command, onWritten: () => {}, onFailure })
    withholdDescriptors()
    this.program = spawnPiped(command[0]!, command.slice(1), { cwd, env, detached: true, hasInput: true })
    this.transcript.mark(`${client.name} started it`)
    this.connect()
    this.ended = this.run(command[0]!, recorder)
  }

  private connect(): void {
    const { client } = this
    const { stdin, stdout, stderr } = this.program
    client.send({ type: 'ready' })
    for (const [pipe, kind] of [[stdout, FRAME_DATA] as const, [stderr, FRAME_STDERR] as const]) {
      client.on('drain', () => pipe.resume())
      pipe.on('data', (bytes: Buffer) => {
        this.record(bytes)
        client.write(bytes, kind)
        if (client.isFull) pipe.pause()
      })
    }
    // A program need not read its input.
    for (const event of ['drain', 'close', 'error']) stdin?.on(event, () => client.setInputPaused(false))
    client.on('input', bytes => {
      if (stdin?.writable === true && !stdin.write(bytes)) client.setInputPaused(true)
    })
    client.on('message', ({ type }) => type === 'input-end' && stdin?.end())
    client.on('done', () => this.stop(new StackError('ERR_HANGUP', 'its client has left')))
  }

  private record(bytes: Buffer): void {
    const remaining = RECORDED_BYTES - this.outputBytes
    this.outputBytes += bytes.length
    // A player is a terminal, which needs the carriage returns that a pipe does not add.
    const lines = (): string => bytes.toString('latin1', 0, remaining).replaceAll('\n', '\r\n')
    if (remaining > 0) this.transcript.output(Buffer.from(lines(), 'latin1'))
    if (remaining >= 0 && bytes.length > remaining) this.transcript.mark('further output is not recorded')
  }

  private async run(file: string, recorder: ConsoleRecorder): Promise<void> {
    const { client, program } = this
    const stopped = this.stopped.promise
    const exited = whenClosed(program).then(
      ([code, signal]) => shellExitCode(code, signal),
      ({ code }: NodeJS.ErrnoException) => {
        client.write(Buffer.from(`${file}: ${code === 'ENOENT' ? 'not found' : code}\n`), FRAME_STDERR)
        return code === 'ENOENT' ? NOT_FOUND : NOT_STARTED
      },
    )
    const outcome = await Promise.race([exited, stopped])
    if (typeof outcome === 'number') client.end(outcome)
    else client.fail(outcome)
    const counts = { inputBytes: client.inputBytes, outputBytes: this.outputBytes }
    recorder.recordBestEffort('end', { ...endDetail(this.listed.name, outcome), ...counts })
    const { pid } = program.child
    const hangUp = async (): Promise<void> => {
      for (const pipe of [program.stdout, program.stderr]) pipe?.destroy()
      if (typeof outcome !== 'number' && pid !== undefined) await hangUpSession(pid)
      // Only now, or the program would take input that was cut off for all of it.
      program.stdin?.destroy()
    }
    await Promise.all([hangUp(), this.transcript.cut()])
  }

  describe(): ListedConsole {
    return this.listed
  }

  stop(reason: StackError): void {
    this.stopped.resolve(reason)
  }
}

/** `putnext tcp script`: commands as lines of JSON on stdin, an answer for each on stdout, in virtual time. */

import { once } from 'node:events'
import { COMMANDS } from '../../../lab/sim/script/commands.ts'
import { LINE_MAX, Session } from '../../../lab/sim/script/session.ts'
import { LineSplitter } from '../../../stack/base/text/lines.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED } from '../exit-codes.ts'
import type { CommandHost } from '../output.ts'
import { loadControls } from './load-controls.ts'

export const tcpScript: CommandRun = async ({ args, host, out, signal }) => {
  let full = false
  const session = new Session(COMMANDS, line => {
    full = !host.stdout.write(`${line}\n`)
  })
  for (const file of args.strings('load')) session.controls.push(...(await loadControls(file)))
  // With one character for each byte, the limit counts bytes, and bytes that are no text spoil only their line.
  const splitter = new LineSplitter(LINE_MAX)
  const take = (line: string): void => session.lineOfBytes(Buffer.from(line, 'latin1'))
  for await (const chunk of chunksOf(host, signal)) {
    const answered = Number(splitter.isMidLine)
    for (const line of splitter.fragments(Buffer.from(chunk).toString('latin1')).slice(answered)) take(line)
    if (full) await once(host.stdout, 'drain', { signal })
  }
  if (splitter.partialLine !== '' && !splitter.isMidLine) take(splitter.partialLine)
  const leaked = session.end()
  if (leaked === null) return EXIT_DONE
  out.warn(`the stack did not give everything back: ${leaked}`)
  return EXIT_FAILED
}

/** Chunks from stdin, until it ends or the command is aborted. */
async function* chunksOf({ stdin }: CommandHost, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const stop = (): void => {
    ;(stdin as { destroy?(): void }).destroy?.()
  }
  signal.addEventListener('abort', stop, { once: true })
  try {
    for await (const chunk of stdin) yield typeof chunk === 'string' ? new TextEncoder().encode(chunk) : chunk
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    signal.removeEventListener('abort', stop)
  }
}

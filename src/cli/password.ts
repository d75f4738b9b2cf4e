/** Asks for a password. */
import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import type { Invocation } from './command.ts'
import { EXIT_INTERRUPTED, ExitError, UsageError } from './exit-codes.ts'

/** Prompts on a terminal, without echo. Otherwise reads the first line of stdin. */
export async function askPassword({ host, signal }: Invocation, prompt: string): Promise<string> {
  const terminal = (host.stdin as { isTTY?: boolean }).isTTY === true
  const output = new Writable({ write: (_echo, _encoding, done) => done() })
  const lines = createInterface({ input: host.stdin, output, terminal, signal, historySize: 0 })
  if (terminal) host.stderr.write(`${prompt}: `)
  try {
    return await new Promise<string>((resolve, reject) => {
      lines.once('line', resolve)
      lines.once('SIGINT', () => reject(new ExitError(EXIT_INTERRUPTED, 'ERR_HANGUP', 'interrupted')))
      lines.once('close', () =>
        reject(
          signal.reason ?? new UsageError('no password was given', 'type it, or send it as a line to stdin'),
        ),
      )
    })
  } finally {
    lines.close()
    if (terminal) host.stderr.write('\n')
  }
}

/** Reads a password: from a terminal without echo, or as the first line of stdin. */
import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { StackError } from '../../base/errors.ts'
import type { Invocation } from '../command.ts'
import { EXIT_INTERRUPTED, ExitError, UsageError } from '../exit-codes.ts'

/** Longest password, in bytes. */
const PASSWORD_BYTES_MAX = 1_024

const isTerminal = ({ host }: Invocation): boolean => (host.stdin as { isTTY?: boolean }).isTTY === true

/** @throws UsageError if it is empty or too long */
export async function readPassword(invocation: Invocation, prompt: string): Promise<string> {
  const password = await (isTerminal(invocation) ? typed(invocation, prompt) : firstLine(invocation))
  if (password === '')
    throw new UsageError(
      'the password is empty',
      'type it at the prompt, or give it as the first line of stdin',
    )
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
    throw new UsageError(`a password has at most ${PASSWORD_BYTES_MAX} bytes`)
  return password
}

/** On a terminal, asks twice. */
export async function readNewPassword(invocation: Invocation, user: string): Promise<string> {
  const password = await readPassword(invocation, `New password of ${user}: `)
  if (isTerminal(invocation) && (await readPassword(invocation, 'Once more: ')) !== password)
    throw new StackError('ERR_BAD_ARGUMENT', 'the two passwords differ, and nothing was changed', {
      hint: 'run the command again',
    })
  return password
}

async function firstLine({ host, signal }: Invocation): Promise<string> {
  let bytes = Buffer.alloc(0)
  const stop = (): void => void (host.stdin as { destroy?(error: unknown): void }).destroy?.(interrupted())
  signal.addEventListener('abort', stop)
  try {
    for await (const chunk of host.stdin) {
      bytes = Buffer.concat([bytes, Buffer.from(chunk)])
      if (bytes.includes('\n') || bytes.length > PASSWORD_BYTES_MAX) break
    }
  } finally {
    signal.removeEventListener('abort', stop)
  }
  return bytes.toString().replace(/^\uFEFF|\r?\n.*$/gs, '')
}

function typed({ host, signal }: Invocation, prompt: string): Promise<string> {
  // readline switches the terminal's echo off and edits the line; its own echo is discarded.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() })
  const lines = createInterface({ input: host.stdin, output, terminal: true, historySize: 0, signal })
  return new Promise((resolve, reject) => {
    lines.once('line', line => {
      resolve(line)
      lines.close()
    })
    lines.once('close', () => {
      host.stderr.write('\n')
      reject(interrupted())
    })
    host.stderr.write(prompt)
  })
}

const interrupted = (): ExitError =>
  new ExitError(EXIT_INTERRUPTED, 'ERR_CONN_ABORTED', 'no password was given')

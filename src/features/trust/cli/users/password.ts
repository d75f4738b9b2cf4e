/** Reads a password: from a terminal without echo, or as the first line of stdin. */
import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { StackError } from '../../../../stack/base/errors.ts'
import { decodeText } from '../../../../stack/base/text/decode.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_INTERRUPTED, ExitError, UsageError } from '../../../../tools/cli/exit-codes.ts'

/** Longest password, in bytes. */
const PASSWORD_BYTES_MAX = 1_024

const LF = 10

const isTerminal = ({ host }: Invocation): boolean => (host.stdin as { isTTY?: boolean }).isTTY === true

/** @throws UsageError */
function checkPassword(password = ''): string {
  if (password === '')
    throw new UsageError('the password is empty', 'type it at the prompt, or give it as a line of stdin')
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
    throw new UsageError(`a password has at most ${PASSWORD_BYTES_MAX} bytes`)
  return password
}

export async function readPassword(invocation: Invocation, prompt: string): Promise<string> {
  return checkPassword(
    isTerminal(invocation) ? await promptHidden(invocation, prompt) : (await firstLines(invocation, 1))[0],
  )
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

/** Reads the current password, and then the new one. */
export async function readPasswordChange(
  invocation: Invocation,
  prompt: string,
  user: string,
): Promise<{ readonly password: string; readonly newPassword: string }> {
  if (isTerminal(invocation))
    return {
      password: await readPassword(invocation, prompt),
      newPassword: await readNewPassword(invocation, user),
    }
  const [password, newPassword] = await firstLines(invocation, 2)
  return { password: checkPassword(password), newPassword: checkPassword(newPassword) }
}

async function firstLines({ host, signal }: Invocation, count: number): Promise<string[]> {
  let bytes = Buffer.alloc(0)
  const stop = (): void => void (host.stdin as { destroy?(error: unknown): void }).destroy?.(interrupted())
  signal.addEventListener('abort', stop)
  try {
    for await (const chunk of host.stdin) {
      bytes = Buffer.concat([bytes, Buffer.from(chunk)])
      if (bytes.filter(byte => byte === LF).length >= count || bytes.length > 2 * count * PASSWORD_BYTES_MAX)
        break
    }
  } finally {
    signal.removeEventListener('abort', stop)
  }
  return decodeText(bytes, 'the password on stdin').split(/\r?\n/)
}

function promptHidden({ host, signal }: Invocation, prompt: string): Promise<string> {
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

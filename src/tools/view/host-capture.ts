import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { dirname } from 'node:path'
import { text } from 'node:stream/consumers'
import { compiledFile } from '../../lab/compiled-file.ts'
import type { RunningLab } from '../../lab/running-lab.ts'
import { StackError } from '../../stack/base/errors.ts'

/** Captures on all links of a kernel host by `putnext capture`, which finds its way into a lab without root. */
export async function* captureHost(
  lab: RunningLab,
  node: string,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const env = { ...process.env, PUTNEXT_STATE_DIR: dirname(lab.directory.path) }
  const words = [compiledFile('cli/main.js'), 'capture', `${lab.name}/${node}`]
  const child = spawn(process.execPath, words, { env, signal })
  const ended = Promise.all([text(child.stderr), once(child, 'exit').catch(() => [0])])
  try {
    yield* child.stdout
    const [message, [code]] = await ended
    if (code !== 0) throw new StackError('ERR_HOST', message.trim())
  } finally {
    child.kill()
  }
}

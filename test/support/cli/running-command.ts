/** The compiled command in a process of its own, which a test signals and whose output it waits for. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'vitest'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { until } from '../until.ts'

export const MAIN = `${PACKAGE_ROOT}dist/cli/main.js`

/** A request that injects an empty IPv4 packet at the top of the link `w0`. */
export const PACKET_DOWN = {
  stream: 'w0',
  direction: 'down' as const,
  packets: [Buffer.from('450000140000000040fd65d90a0900010a090002', 'hex').toString('base64')],
}

export class RunningCommand {
  readonly child: ChildProcess
  /** The exit code, or the signal that ended the process. */
  readonly ended: Promise<number | string>
  /** Its stdout and stderr so far. */
  text = ''

  /** @param folder - its working directory, whose `state` is its state directory */
  constructor(folder: string, words: readonly string[]) {
    const env = { ...process.env, PUTNEXT_STATE_DIR: `${folder}/state` }
    this.child = spawn(process.execPath, [MAIN, ...words], {
      cwd: folder,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.ended = once(this.child, 'close').then(([code, signal]) => code ?? signal)
    for (const stream of [this.child.stdout!, this.child.stderr!])
      stream.on('data', data => {
        this.text += data
      })
  }

  /** @throws if the process ends without having printed it */
  async prints(words: string): Promise<void> {
    let hasEnded = false
    void this.ended.then(() => (hasEnded = true))
    await until(() => hasEnded || this.text.includes(words), `"${words}" in the output`)
    if (!this.text.includes(words)) throw new Error(`it ended without "${words}": ${this.text}`)
  }

  end(signal: NodeJS.Signals): Promise<number | string> {
    this.child.kill(signal)
    return this.ended
  }
}

export interface CommandSite {
  readonly folder: string
  start(...words: string[]): RunningCommand
  /** The files in the state directory. */
  state(): string[]
}

/** A folder with these files. It is removed after the test, and its commands are killed. */
export function commandSite({ onTestFinished }: TestContext, files: Record<string, string>): CommandSite {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-site-')))
  mkdirSync(join(folder, 'state'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const started: RunningCommand[] = []
  onTestFinished(async () => {
    await Promise.all(started.map(command => command.end('SIGKILL')))
    rmSync(folder, { recursive: true })
  })
  return {
    folder,
    start: (...words) => started[started.push(new RunningCommand(folder, words)) - 1]!,
    state: () => readdirSync(join(folder, 'state')),
  }
}

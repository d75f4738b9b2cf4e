/** A person at a terminal, who runs a command line in the test's own process. */
import { PassThrough } from 'node:stream'
import { COMMANDS, GROUPS } from '../../../src/entry/commands.ts'
import { FEATURES } from '../../../src/entry/features.ts'
import { runCli } from '../../../src/tools/cli/program.ts'
import { HANG_MS } from '../until.ts'

const KEPT = 128 * 1024

export class Typist {
  /** The end of all that the screen has shown. */
  shown = ''
  shownBytes = 0
  readonly exitCode: Promise<number>
  readonly screen = Object.assign(new PassThrough(), { isTTY: true, columns: 100, rows: 30 })
  readonly keyboard = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => this.keyboard })
  private readonly stop = new AbortController()
  private readTo = 0
  private onShown = (): void => {}

  constructor(line: string, env: Readonly<Record<string, string>>) {
    this.screen.on('data', (bytes: Buffer) => {
      this.shown += bytes.toString()
      this.shownBytes += bytes.length
      this.onShown()
      if (this.shown.length < 2 * KEPT) return
      this.readTo = Math.max(0, this.readTo - (this.shown.length - KEPT))
      this.shown = this.shown.slice(-KEPT)
    })
    const host = {
      features: async () => FEATURES,
      stdin: this.keyboard,
      stdout: this.screen,
      stderr: this.screen,
      env: { NO_COLOR: '1', ...env },
    }
    this.exitCode = runCli({ commands: COMMANDS, groups: GROUPS }, line.split(' '), host, this.stop.signal)
  }

  /** Waits for a text behind the last one that was awaited. */
  async sees(text: string): Promise<void> {
    for (let from = this.readTo; !this.shown.includes(text, from);) {
      const searched = this.shownBytes
      await new Promise<void>((resolve, reject) => {
        const missing = (): void =>
          reject(new Error(`"${text}" did not appear after: ${this.shown.slice(-500)}`))
        const timer = setTimeout(missing, HANG_MS)
        this.onShown = () => resolve(clearTimeout(timer))
      })
      from = Math.max(this.readTo, this.shown.length - (this.shownBytes - searched) - text.length)
    }
    this.readTo = this.shown.indexOf(text, this.readTo) + text.length
  }

  /** Types, and waits for the answer. */
  async types(keys: string, answer = ''): Promise<void> {
    this.keyboard.write(keys)
    await this.sees(answer)
  }

  resize(columns: number, rows: number): void {
    Object.assign(this.screen, { columns, rows }).emit('resize')
  }

  /** Presses the escape key of a console. */
  leaves(): Promise<number> {
    this.keyboard.write('\x1d')
    return this.exitCode
  }

  interrupt(): Promise<number> {
    this.stop.abort()
    return this.exitCode
  }
}

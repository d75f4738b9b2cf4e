/** Plays a scene in a project that has installed the package, with a folder, a network and mounts of its own. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { PACKAGE_ROOT, withPackagePaths } from '../../../../src/stack/host/package-path.ts'
import { HANG_MS, until } from '../../../support/until.ts'
import { UserShell } from '../user-shell.ts'
import type { Scene, Step } from './steps.ts'

/** The exit codes of a command that got SIGINT. A shell with a pipeline dies of the signal instead. */
const INTERRUPTED = [0, 130]
/** Most output that a failure shows, in characters. */
const SHOWN_MAX = 1_500

/** An example as the help of the installed package prints it, in a folder that is not above the package. */
export const asPrinted = (line: string, project: string): string =>
  `putnext ${withPackagePaths(line, '/nowhere').replaceAll(PACKAGE_ROOT, `${project}/node_modules/putnext/`)}`

class Running {
  output = ''
  /** The exit code or the signal, once it has ended. */
  end: number | string | undefined
  readonly ended: Promise<unknown>
  readonly child: ChildProcess

  constructor([program, ...args]: readonly string[], cwd: string, env: NodeJS.ProcessEnv) {
    this.child = spawn(program!, args, { cwd, env, detached: true })
    for (const stream of [this.child.stdout!, this.child.stderr!])
      stream.on('data', data => {
        this.output += data
      })
    this.ended = once(this.child, 'close').then(([code, signal]) => (this.end = code ?? signal))
  }

  /** Signals its process group, as a terminal does. */
  signal(name: NodeJS.Signals): void {
    try {
      if (this.end === undefined) process.kill(-this.child.pid!, name)
    } catch {
      // Its last process has just ended.
    }
  }

  /** Kills it if it hangs. */
  async finish(): Promise<void> {
    const timer = setTimeout(() => this.signal('SIGKILL'), HANG_MS)
    await this.ended
    clearTimeout(timer)
  }
}

export class Stage {
  private readonly project: string
  private readonly folder: string
  private readonly env: NodeJS.ProcessEnv
  /** Its namespaces are the scene's. It ends when its input does. */
  private readonly holder: Running
  private readonly staying: Running[] = []

  constructor(project: string, { files = {} }: Scene) {
    this.project = project
    this.folder = mkdtempSync(join(project, 's'))
    for (const [path, text] of Object.entries(files)) {
      const isProgram = /^bin\/|\.sh$/.test(path)
      mkdirSync(dirname(join(this.folder, path)), { recursive: true })
      writeFileSync(join(this.folder, path), isProgram ? `#!/bin/sh\n${text}\n` : text, {
        mode: isProgram ? 0o700 : 0o600,
      })
    }
    const inherited = Object.entries(new UserShell(project).env)
    this.env = {
      ...Object.fromEntries(
        inherited.filter(([name]) => !/proxy|^(PUTNEXT_|CC$|XDG_(?!CACHE)|.*DISPLAY$)/i.test(name)),
      ),
      PATH: `${this.folder}/bin:${project}/node_modules/.bin:${process.env['PATH']}`,
      HOME: this.folder,
      USER: 'alice',
      NO_COLOR: '1',
      PUTNEXT_STATE_DIR: join(this.folder, 'state'),
      EXAMPLES: `${project}/node_modules/putnext/docs/examples`,
    }
    const apart = [`${PACKAGE_ROOT}scripts/project/test/apart`, 'sh', '-c', 'echo apart; exec cat']
    this.holder = new Running(apart, this.folder, this.env)
  }

  private start(line: string): Running {
    const enter = [
      'nsenter',
      `--target=${this.holder.child.pid}`,
      '--mount',
      '--net',
      `--wdns=${this.folder}`,
    ]
    const running = new Running(
      [...enter, 'bash', '--norc', '-eo', 'pipefail', '-c', line],
      this.folder,
      this.env,
    )
    running.child.stdin!.end()
    return running
  }

  private async hasBegun(running: Running, sign: RegExp | string): Promise<boolean> {
    if (sign instanceof RegExp) return sign.test(running.output)
    const check = this.start(sign)
    await check.finish()
    return check.end === 0
  }

  /** @returns what went wrong, or null */
  async play({
    line,
    isExample,
    before = '',
    more = '',
    values = {},
    code = 0,
    until: sign,
    stays,
    signal = 'SIGINT',
  }: Step): Promise<string | null> {
    // Without its own mounts, a step would change the machine.
    await until(() => this.holder.output !== '' || this.holder.end !== undefined, 'the namespaces')
    if (this.holder.output !== 'apart\n') throw new Error(`no namespaces: ${this.holder.output}`)
    const filled = Object.entries(values).reduce(
      (text, [word, value]) => text.replace(word, () => value),
      line,
    )
    const running = this.start(isExample ? `${before} ${asPrinted(filled, this.project)} ${more}` : line)
    const failure = (what: string): string => `${line}\n${what}:\n${running.output.slice(-SHOWN_MAX)}`
    if (sign === undefined) {
      await running.finish()
      return running.end === code ? null : failure(`ended with ${running.end}`)
    }
    let hasBegun = false
    const isDecided = async (): Promise<boolean> => {
      const hasEnded = running.end !== undefined
      hasBegun = await this.hasBegun(running, sign)
      return hasBegun || hasEnded
    }
    await until(isDecided).catch(() => {})
    if (stays && hasBegun) {
      this.staying.push(running)
      return null
    }
    running.signal(signal)
    await running.finish()
    if (!hasBegun) return failure(`did not show ${sign}`)
    const accepted: (number | string)[] = [code, signal, ...INTERRUPTED]
    return accepted.includes(running.end!) ? null : failure(`ended with ${running.end}`)
  }

  async close(): Promise<void> {
    for (const running of this.staying.reverse()) {
      running.signal('SIGINT')
      await running.finish()
    }
    // Labs in namespaces outlive the command that started them.
    if (this.holder.output === 'apart\n')
      await this.start(
        'for lab in state/*/lab.json; do [ ! -e $lab ] || putnext lab down $(basename $(dirname $lab)); done',
      ).finish()
    this.holder.child.stdin!.end()
    await this.holder.finish()
  }
}

/** One shell that a guide's commands are typed into, as its reader does: variables, functions and background jobs stay. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'
import { mismatch, stepsOf } from './text.ts'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
export const MAIN = join(ROOT, 'dist/cli/main.js')

/**
 * The environment of a guide's reader: `putnext` and `sudo` are there, state is in a folder of its own.
 * @param directory - that folder
 */
export function readerEnvironment(directory: string): NodeJS.ProcessEnv {
  const bin = join(directory, 'bin')
  mkdirSync(bin)
  const wrappers = { putnext: `exec "${process.execPath}" "${MAIN}" "$@"`, sudo: 'exec "$@"' }
  for (const [name, line] of Object.entries(wrappers)) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${line}\n`)
    chmodSync(join(bin, name), 0o755)
  }
  const env: NodeJS.ProcessEnv = {
    ...process.env,
    PATH: `${bin}:${process.env['PATH']}`,
    PUTNEXT_STATE_DIR: join(directory, 'state'),
    NO_COLOR: '1',
  }
  // The guide's reader has no test runner around what it starts.
  delete env['NODE_OPTIONS']
  delete env['NODE_TEST_CONTEXT']
  return env
}

const END = '--- end of command ---'

export class GuideShell {
  private readonly shell: ChildProcess
  private said = ''
  private heard: (() => void) | null = null

  constructor(cwd: string, env: NodeJS.ProcessEnv) {
    this.shell = spawn('sh', [], { cwd, env, detached: true, stdio: ['pipe', 'pipe', 'ignore'] })
    this.shell.stdout!.setEncoding('utf8').on('data', text => {
      this.said += text
      this.heard?.()
    })
    this.shell.once('exit', () => this.heard?.())
  }

  /** @returns what it printed, on either output @throws if it does not end in time, or ends the shell */
  async run(command: string, timeoutMs = HANG_MS): Promise<string> {
    this.said = ''
    this.shell.stdin!.write(`{ ${command}\n} 2>&1 </dev/null\necho '${END}'\n`)
    const until = performance.now() + timeoutMs
    while (!this.said.includes(END)) {
      const left = until - performance.now()
      if (left <= 0 || this.shell.exitCode !== null)
        throw new Error(`"${command}" did not end; it printed:\n${this.said}`)
      await new Promise<void>(resolve => {
        const timer = setTimeout(resolve, left)
        this.heard = () => {
          clearTimeout(timer)
          resolve()
        }
      })
      this.heard = null
    }
    return this.said.slice(0, this.said.indexOf(END))
  }

  /** Ends it and what it started and left. */
  close(): void {
    if (this.shell.pid === undefined) return
    try {
      process.kill(-this.shell.pid, 'SIGKILL')
    } catch {
      // All of it has ended.
    }
  }
}

export interface Page {
  /** From the folder of the clone, where its commands run. */
  readonly path: string
  /** Those with commands, in order. */
  readonly sections: readonly string[]
  /** Those of them to run, if other test files run the rest. */
  readonly only?: readonly string[]
  /** Why the commands of a section cannot run on this machine; empty if they can. */
  readonly lacks: (section: string) => string
  /** What its commands leave if one of them fails: labs, and folders. */
  readonly lab: string | readonly string[]
  readonly data: readonly string[]
  /** Files of its commands that name folders in /tmp. Copies of them, and the commands, get a folder of the test for /tmp. */
  readonly namingTmp?: readonly string[]
  /** Longest time of one command, in ms. */
  readonly commandMs?: number
}

/** For what hangs, and below vitest's own limit. On a busy machine, an upgrade of a hundred nodes takes minutes. */
const COMMAND_MS = 280_000

/** On a machine that is very busy, members elect another leader at any time. */
const whoeverLeads = (line: string): string => line.replace(/(?:leads|follows)$/, '...')

/** The machine's /tmp may hold somebody's files, or those of a run that was killed. @returns a command as it is typed then */
function inOwnTmp(directory: string, files: readonly string[]): (command: string) => string {
  if (files.length === 0) return command => command
  const moved = (text: string): string => text.replaceAll('/tmp/', `${directory}/`)
  const copyOf = (file: string): string => join(directory, basename(file))
  for (const file of files) writeFileSync(copyOf(file), moved(readFileSync(join(ROOT, file), 'utf8')))
  return command => files.reduce((text, file) => text.replaceAll(file, copyOf(file)), moved(command))
}

/** Runs the commands of a page in one shell, one after the other, and compares what they print, in shape. */
export function testPage(page: Page): void {
  const { path, sections, only = sections, lacks, lab, data, namingTmp = [], commandMs = COMMAND_MS } = page
  const steps = stepsOf(readFileSync(join(ROOT, path), 'utf8'))
  const removeData = (): void => {
    for (const folder of data) rmSync(join(ROOT, folder), { recursive: true, force: true })
  }

  describe(path, () => {
    let directory: string
    let env: NodeJS.ProcessEnv
    let shell: GuideShell
    let typed: (command: string) => string

    beforeAll(() => {
      directory = mkdtempSync(join(tmpdir(), 'putnext-guide-'))
      env = readerEnvironment(directory)
      shell = new GuideShell(ROOT, env)
      typed = inOwnTmp(directory, namingTmp)
      removeData()
    })

    afterAll(() => {
      shell.close()
      for (const name of [lab].flat())
        spawnSync(process.execPath, [MAIN, 'lab', 'down', name], { env, stdio: 'ignore' })
      rmSync(directory, { recursive: true, force: true })
      removeData()
    })

    it('has commands for every part', () => {
      expect([...new Set(steps.map(({ section }) => section))]).toEqual(sections)
    })

    for (const { section, command, expected } of steps.filter(step => only.includes(step.section))) {
      const reason = lacks(section) || (existsSync(MAIN) ? '' : 'dist is not built')
      it.skipIf(reason !== '')(
        titleWithSkipReason(`${section}: ${command}`, reason),
        async () => {
          const said = await shell.run(typed(command), commandMs)
          const lines = said.trimEnd().split('\n')
          const printed = lines.length === 1 && lines[0] === '' ? [] : lines
          expect(mismatch(printed, expected.map(whoeverLeads)), said).toBe('')
        },
        commandMs + 60_000,
      )
    }
  })
}

// @module-tag long
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { runLine, type Said } from '../../../../../test/support/cli/run-line.ts'
import { until } from '../../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { packagePath } from '../../../../stack/host/package-path.ts'
import { sendSignal, statFields } from '../../../../stack/host/process/processes.ts'
import { titleWithSkipReason } from '../../../../stack/host/testing/requirements.ts'
import { partFile } from './parts.ts'

// A student's code runs in a process of the compiled package.
const compiled = existsSync(new URL('../../../../../dist/course/check-process.js', import.meta.url))
const why = compiled ? '' : 'dist is not built'

const SOLUTION = readFileSync(partFile('copies', 'solution.mjs'), 'utf8')

let folder: string
let file: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext $course #'))
  file = join(folder, 'copies.mjs')
})

afterEach(() => rmSync(folder, { recursive: true }))

function course(line: string): Promise<Said> {
  return runLine({ commands: COMMANDS, groups: GROUPS }, ['course', ...line.split(' '), '--folder', folder])
}

function check(text: string | Buffer, timeout = '10m'): Promise<Said> {
  writeFileSync(file, text)
  return course(`check copies --timeout ${timeout}`)
}

const state = async (): Promise<string> =>
  JSON.parse((await course('list --json')).stdout).result.parts[2].state

describe.skipIf(!compiled)(titleWithSkipReason('cli/course', why), () => {
  it("follows an exercise from its start to its pass, and never overwrites the student's work", async () => {
    expect(await state()).toBe('not begun')
    expect((await course('start 3 --no-view')).stdout).toContain(
      `check copies --folder "${folder.replace('$', '\\$')}"`,
    )
    const failed = await course('check --timeout 10m')
    const line =
      readFileSync(file, 'utf8')
        .split('\n')
        .findIndex(text => text.includes('throw')) + 1
    expect(failed.code).toBe(3)
    expect(failed.stdout).toContain(
      `FAIL no byte is copied\n       ${file}:${line}: the hole is not filled yet`,
    )
    expect(await state()).toBe('begun')

    const passed = await check(Buffer.from(`\uFEFF${SOLUTION.replaceAll('\n', '\r\n')}`, 'utf16le'))
    expect(passed).toMatchObject({ code: 0, stderr: expect.stringContaining('start fallacies') })
    writeFileSync(file, SOLUTION)
    expect(await state()).toBe('passed')

    writeFileSync(file, '// mine')
    expect((await course('start cop --no-view')).stdout).toContain('your work is kept')
    expect(readFileSync(file, 'utf8')).toBe('// mine')
    expect(await state()).toBe('changed since')
  })

  it('names the line of a syntax error', async () => {
    const { code, stdout } = await check('\n\nconst = 1\n')
    expect(code).toBe(3)
    expect(stdout).toContain(`FAIL the file loads\n       ${file}:3: SyntaxError: `)
  })

  it('names an export that the student has removed', async () => {
    const { stdout } = await check(SOLUTION.replace('export function packetOf', 'function packetOf'))
    expect(stdout).toContain('it must export packetOf')
  })

  it("does not take a message of the student's code for a report", async () => {
    expect((await check(`${SOLUTION}\nprocess.send?.('ready')`)).code).toBe(0)
  })

  it('ends an endless loop', async () => {
    const { code, stdout } = await check('for (;;);', '100ms')
    expect(code).toBe(3)
    expect(stdout).toContain('no end after 0.1 s')
  })

  it.runIf(process.platform === 'linux')(
    titleWithSkipReason(
      'leaves no endless loop behind when the command is killed',
      process.platform === 'linux' ? '' : 'not Linux',
    ),
    async () => {
      writeFileSync(file, 'console.log(String(process.pid)); for (;;);')
      const words = ['course', 'check', 'copies', '--timeout', '10m', '--folder', folder]
      const command = spawn(process.execPath, [packagePath('dist/cli/main.js'), ...words])
      const pid = Number(await once(command.stderr, 'data'))
      command.kill('SIGKILL')
      const hasEnded = (): boolean => (statFields(pid)?.[0] ?? 'Z') === 'Z'
      onTestFinished(() => void (hasEnded() || sendSignal(pid, 'SIGKILL')))
      expect(pid).toBeGreaterThan(0)
      await until(hasEnded, 'the end of the loop')
    },
  )

  it('does not take process.exit(0) for a pass, and bounds the output', async () => {
    const messages = await check(
      SOLUTION.replace('// The hole begins.', "process.stdout.write('x'.repeat(20_000)); process.exit(0)"),
    )
    expect(messages.code).toBe(3)
    expect(messages.stdout).toMatch(/FAIL a packet has the header.*\n.*never calls process\.exit\n/)
    expect(messages.stderr).toMatch(/^x{16384}\n\(further output is left out\)\n$/)
  })

  it('notices a wait without end, with no time limit', async () => {
    expect((await check('await new Promise(() => {})')).stdout).toContain('a promise that never settles')
  })

  it.each([
    ['start s', 2, '"s" could be stacks or streams or'],
    ['start 16', 2, 'the course has no part "16"'],
    ['start leasis', 2, 'did you mean "leases"?'],
    ['start fallacies --lab fast', 2, 'it has: reliable, latency,'],
    ['start 1 --present --no-view', 2, 'leave out one of them'],
    ['check rpc', 1, 'begin with "putnext course start rpc --folder'],
  ])('refuses "%s"', async (line, code, message) => {
    expect(await course(line)).toMatchObject({ code, stderr: expect.stringContaining(message) })
  })

  it.each(['{"version":2,"passed":{}}', '{"vers'])('refuses the progress file %s', async text => {
    writeFileSync(join(folder, 'progress.json'), text)
    expect(await check(SOLUTION)).toMatchObject({ code: 78, stderr: expect.stringContaining('remove it') })
  })
})

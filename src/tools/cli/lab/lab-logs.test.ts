import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { parseLab } from '../../../entry/lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }
const TOPOLOGY = parseLab('lab.yaml', '{ version: 1, name: logs, nodes: { web: { kind: linux } } }')

let state: string
let log: string

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'putnext-logs-'))
  vi.stubEnv('PUTNEXT_STATE_DIR', state)
  const directory = new LabDirectory('logs')
  mkdirSync(directory.path)
  writeFileSync(join(directory.path, 'lab.json'), JSON.stringify(TOPOLOGY))
  log = directory.log('web')
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(state, { recursive: true })
})

/**
 * Follows a log that has `first`. Once a line is printed, the log gets `second` and is removed, as by `lab down`.
 * Each character of the two is one byte.
 */
async function follow(first: string, second: string): Promise<string> {
  writeFileSync(log, first, 'latin1')
  let isRemoved = false
  const onOutput = (): void => {
    if (isRemoved) return
    isRemoved = true
    appendFileSync(log, second, 'latin1')
    rmSync(log)
  }
  const { code, stdout, stderr } = await runLine(PROGRAM, 'lab logs logs/web --follow', { onOutput })
  expect([code, stderr]).toEqual([0, ''])
  return stdout
}

it.each([
  ['after bytes that are not UTF-8', 'K\xf6ln\n', 'disk full\n', 'K\ufffdln\ndisk full\n'],
  ['of a character that two reads share', 'one\n5 \xe2\x82', '\xac\n', 'one\n5 €\n'],
  ['after a byte order mark', '\xef\xbb\xbfone\n', 'two\n', 'one\ntwo\n'],
  ['of a last line without its line feed', 'one\nt', 'wo\xe2', 'one\ntwo\ufffd\n'],
])('--follow neither loses nor repeats text %s', async (_, first, second, expected) => {
  expect(await follow(first, second)).toBe(expected)
})

it('--lines prints the last lines', async () => {
  writeFileSync(log, 'one\ntwo\nthree\n')
  expect((await runLine(PROGRAM, 'lab logs logs/web --lines 2')).stdout).toBe('two\nthree\n')
})

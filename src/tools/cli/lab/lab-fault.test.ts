// @module-tag short
/** What `lab fault` says about an action or a link that does not exist. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { parseLab } from '../../../entry/lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'

let state: string

/** Makes it seem that a lab is up in which each of these nodes has a link to the router `r`. */
function pretendStar(names: readonly string[]): void {
  const nodes = Object.fromEntries(['r', ...names].map(name => [name, {}]))
  const links = names.map(name => `${name} -- r`)
  const directory = new LabDirectory('star', state)
  mkdirSync(directory.path, { recursive: true })
  writeFileSync(directory.journal, '')
  directory.writeTopology(parseLab('f', JSON.stringify({ version: 1, name: 'star', nodes, links })))
}

const fault = (words: string) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, `lab fault ${words}`, { env: { PUTNEXT_STATE_DIR: state } })

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'putnext-fault-'))
  vi.stubEnv('PUTNEXT_STATE_DIR', state)
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(state, { recursive: true })
})

it.each([
  ['down a--web', 1, "no link joins a and web; the lab's links are a--r, web--r\n"],
  ['down star/web--a', 1, "no link joins web and a; the lab's links are a--r, web--r\n"],
  ['down wep--r', 1, 'did you mean "web--r"?'],
  ['down a web', 2, 'write a link as one word, A--B: a--web'],
  ['down a--r web--r', 2, 'down takes one link'],
  ['down a', 1, 'write a link as A--B, such as a--r'],
  ['impair a web --delay 5ms', 1, 'write a link as A--B, such as a--r'],
  ['undo', 2, '"up" undoes "down"'],
  ['undo a--r', 2, '"reset" undoes all faults'],
])('lab fault %s', async (words, code, text) => {
  pretendStar(['a', 'web'])
  expect(await fault(words)).toMatchObject({ code, stderr: expect.stringContaining(text) })
})

it('in a large lab, lists only the links of the two nodes', async () => {
  pretendStar(Array.from({ length: 30 }, (_, at) => `n${at + 1}`))
  expect((await fault('down n7--n9')).stderr).toContain('n7 and n9; their links are n7--r, n9--r\n')
})

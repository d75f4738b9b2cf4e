import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { beforeAll, describe, expect, it } from 'vitest'

const STORIES = fileURLToPath(new URL('../support/loaded-once.mjs', import.meta.url))
const compiled = existsSync(new URL('../../dist/node/index.js', import.meta.url))

const old = (holder: string, file: string): string =>
  `the ${holder} keeps the old version of ${file}, which it imports: restart the node's process to load that file again`

describe.skipIf(!compiled)(`a file is loaded once${compiled ? '' : ' [skipped: dist is not built]'}`, () => {
  let seen: Record<string, { ran: string[]; logged: string[]; told?: unknown }>

  beforeAll(() => {
    const cwd = mkdtempSync(join(tmpdir(), 'putnext-once-'))
    try {
      seen = JSON.parse(execFileSync(process.execPath, [STORIES], { cwd, encoding: 'utf8' }))
    } finally {
      rmSync(cwd, { recursive: true })
    }
  })

  it.each([
    ['link', ['wall.mjs', 'admin.mjs']],
    ['serviceFirst', ['wall.mjs', 'admin.mjs']],
    ['typeScript', ['wall.mts', 'admin.mjs']],
    ['sharedState', ['state.mjs', 'wall.mjs', 'admin.mjs', 'wall.mjs']],
    ['commonJs', ['wall.cjs', 'wall.cjs']],
    ['helper', ['state.mjs', 'deep.mjs', 'helper.mjs', 'wall.mjs', 'deep.mjs', 'helper.mjs', 'wall.mjs']],
    ['newExport', ['helper.mjs', 'wall.mjs', 'helper.mjs', 'wall.mjs']],
    ['nextNode', ['wall.mjs', 'admin.mjs', 'wall.mjs', 'admin.mjs']],
    ['circle', ['helper.mts', 'wall.mjs', 'helper.mts', 'wall.mjs']],
    ['requiredHelper', ['deep.cjs', 'helper.cjs', 'wall.mjs', 'deep.cjs', 'helper.cjs', 'wall.mjs']],
    ['mendedHelper', ['helper.mjs', 'wall.mjs']],
  ])('%s: each version runs once, without a warning', (story, ran) => {
    expect(seen[story]).toMatchObject({ ran, logged: [] })
  })

  it.each([
    ['reload', ['wall.mjs', 'admin.mjs', 'wall.mjs'], old('service admin.mjs', 'wall.mjs')],
    [
      'importedThenEdited',
      ['wall.mjs', 'outer.mjs', 'wall.mjs'],
      'the module outer.mjs keeps the old version of wall.mjs, which it imports: reload that module too',
    ],
    [
      'installed',
      ['node_modules/one/index.js', 'wall.mjs'],
      old('module wall.mjs', 'node_modules/one/index.js'),
    ],
  ])('%s: the result and the log say what keeps the old version', (story, ran, warning) => {
    expect(seen[story]).toEqual({ ran, logged: [warning], told: [warning] })
  })

  const copy = expect.stringContaining('the program keeps another copy of wall.mjs')

  it.each([
    ['program', { ran: ['wall.mjs', 'wall.mjs'], logged: [copy] }],
    ['programAndOlderFile', { ran: ['wall.mjs', 'wall.mjs'], logged: [copy] }],
    ['programFailed', { ran: ['wall.mjs'], logged: [copy] }],
    ['programAndTwoNodes', { ran: ['wall.mjs', 'wall.mjs'], logged: [copy, copy], told: ['wall', 'wall'] }],
  ])('%s: a file that the program imported and edited is loaded again', (story, expected) => {
    expect(seen[story]).toEqual(expected)
  })
})

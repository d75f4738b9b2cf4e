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
  ])('%s: each version runs once, without a warning', (story, ran) => {
    expect(seen[story]).toMatchObject({ ran, logged: [] })
  })

  it.each([
    ['reload', ['wall.mjs', 'admin.mjs', 'wall.mjs'], old('service admin.mjs', 'wall.mjs')],
    ['importedThenEdited', ['wall.mjs', 'outer.mjs', 'wall.mjs'], old('module outer.mjs', 'wall.mjs')],
    ['helper', ['deep.mjs', 'helper.mjs', 'wall.mjs'], old('module wall.mjs', 'deep.mjs')],
  ])('%s: the result and the log say what keeps the old version', (story, ran, warning) => {
    expect(seen[story]).toEqual({ ran, logged: [warning], told: [warning] })
  })

  it('a later node gets the edited module, and says that its service does not', () => {
    const ran = ['wall.mjs', 'admin.mjs', 'wall.mjs']
    expect(seen['nextNode']).toEqual({ ran, logged: [old('service admin.mjs', 'wall.mjs')] })
  })

  it('an import that fails for an old file says so', () => {
    expect(seen['newExport']!.told).toMatch(
      /does not load: .*; it imports the old version of helper\.mjs: restart/,
    )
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

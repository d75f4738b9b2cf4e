// @module-tag heavy
/** The examples of the doc comments, at least one for each entry point, each run as its API page shows it. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { tryShim } from '../../src/stack/host/shim.ts'
import { ROOT } from '../project/tree.ts'
import { API_PAGES, apiPageOf, currentExamples } from '../support/entry-points.ts'

const sections = currentExamples()

describe(API_PAGES, () => {
  it('has an example for every entry point, and the index links to each page', () => {
    const { exports } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8')) as { exports: object }
    const code = Object.entries(exports).filter(([, target]) => target !== null && typeof target === 'object')
    const names = code.map(([path]) => path.replace('.', 'putnext'))
    expect([...new Set(sections.map(({ name }) => name))].sort()).toEqual(names.sort())
    const index = readFileSync(`${ROOT}/docs/reference/guarantees.md`, 'utf8')
    expect(names.filter(name => !index.includes(`](api/${apiPageOf(name)})`))).toEqual([])
  })

  // test/gateway/network.test.ts runs the gateway's, in a closed network.
  const harmless = sections.filter(({ name }) => name !== 'putnext/gateway')

  it.for(harmless)('$name', async ({ name, program, output }, { skip }) => {
    skip(name === 'putnext/ipc' && tryShim() === null, 'no native addon')
    expect(program).toContain(`from '${name}'`)
    // In the package's folder, where its own name leads to what it exports.
    const run = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { cwd: ROOT })
    expect((await run).stdout).toBe(output)
  })
})

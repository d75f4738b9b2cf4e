// @module-tag heavy
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { FEATURES } from '../../../entry/features.ts'
import { SweepInputs } from '../../sweep/inputs.ts'

const labWith = (node: string): string => `version: 1
name: reused
mode: sim
nodes: { a: ${node}, b: }
links: [a -- b]
events: [at 0s: ping a b every=100ms for=1s]
`

const moduleWith = (code: string): string => `${code}
import { putnext as put } from '${new URL('../../../../dist/streams/index.js', import.meta.url)}'
export default { name: 'pass', hiwat: 1024, lowat: 0, open: () => ({}), close() {}, read: { put }, write: { put } }
`

const FILES: Record<string, string> = {
  'lab.yaml': labWith('{ modules: [./pass.mjs] }'),
  'pass.mjs': moduleWith(`import 'outer'
import 'linked'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
await import('./' + 'computed.mjs')
await import('optional').catch(() => {})
readFileSync(import.meta.dirname + '/table.txt')
await readFile(new URL('later.txt', import.meta.url))
existsSync(import.meta.dirname + '/absent.txt')
readdirSync(import.meta.dirname + '/rules')
process.env.SWEEP_TEST_SHARE`),
  'computed.mjs': '',
  'table.txt': '1',
  'later.txt': '1',
  'rules/one': '',
  'node_modules/outer/package.json': '{}',
  'node_modules/outer/index.js': "require('inner')",
  'node_modules/inner/index.js': "require('./data')",
  'node_modules/inner/data.json': '1',
  'store/1/package.json': '{}',
  'store/1/index.js': '',
  'store/2/package.json': '{}',
  'store/2/index.js': '',
}

describe('a repeated sweep', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-reuse-'))
  const at = (name: string): string => join(folder, name)
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(at(name)), { recursive: true })
    writeFileSync(at(name), text)
  }
  const link = (target: string): void => {
    rmSync(at('node_modules/linked'), { force: true })
    symlinkSync(at(target), at('node_modules/linked'))
  }
  const sweep = (name = 'lab') =>
    runLine(
      { commands: COMMANDS, groups: GROUPS },
      `lab sweep ${at(`${name}.yaml`)} -o ${at(name)} --seeds 1-2 --jobs 1`,
    )
  const refusal = (text: string) => ({ code: 2, stderr: expect.stringContaining(text) })

  beforeAll(async () => {
    for (const [name, text] of Object.entries(FILES)) write(name, text)
    link('store/1')
    const { code, stderr } = await sweep()
    expect(code, stderr).toBe(0)
  })
  afterEach(() => vi.unstubAllEnvs())
  afterAll(() => rmSync(folder, { recursive: true }))

  it.each([
    ['node_modules/outer/index.js'],
    ['node_modules/outer/package.json'],
    ['node_modules/inner/data.json'],
    ['node_modules/outer/node_modules/inner/package.json'],
    ['node_modules/optional/package.json'],
    ['computed.mjs'],
    ['table.txt'],
    ['later.txt'],
    ['absent.txt'],
    ['rules/two', 'rules'],
  ])('is refused after %s has changed', async (name, shown = name) => {
    const before = FILES[name]
    write(name, `${before ?? '{}'}\n`)
    const output = await sweep().finally(() =>
      before === undefined ? rmSync(at(name)) : write(name, before),
    )
    expect(output).toMatchObject(refusal(`${shown} has changed`))
  })

  it('is refused after a link leads to another version of a package', async () => {
    link('store/2')
    expect(await sweep().finally(() => link('store/1'))).toMatchObject(
      refusal('linked/package.json has changed'),
    )
  })

  it('is refused after a variable has changed that a module reads', async () => {
    vi.stubEnv('SWEEP_TEST_SHARE', '2')
    expect(await sweep()).toMatchObject(refusal('the variable SWEEP_TEST_SHARE has changed'))
  })

  it('reuses its runs after other changes', async () => {
    vi.stubEnv('SWEEP_TEST_OTHER', '2')
    write('notes.txt', '')
    expect(await sweep()).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('has 2 of 2 runs already'),
    })
  })

  it.each([
    ['program', "import { execSync } from 'node:child_process'; execSync('true')", 'runs a program'],
    [
      'counter',
      "import fs from 'node:fs'; const f = import.meta.dirname + '/n'; fs.existsSync(f); fs.appendFileSync(f, '1')",
      'both reads and writes',
    ],
  ])('reuses nothing if its inputs are unknown: %s', async (name, code, reason) => {
    write(`${name}.yaml`, labWith(`{ modules: [./${name}.mjs] }`))
    write(`${name}.mjs`, moduleWith(code))
    expect(await sweep(name)).toMatchObject({ code: 0 })
    expect(await sweep(name)).toMatchObject(refusal(reason))
  })

  it('does not know the inputs of programs in namespaces', () => {
    write('exec.yaml', labWith('{ kind: linux, exec: [sleep 1] }'))
    const inputs = new SweepInputs(FEATURES, at('exec.yaml'), { mode: 'netns' })
    inputs.labOf({})
    expect(inputs.namedInputs).toContainEqual(['unknown', 'a runs programs', ''])
  })
})

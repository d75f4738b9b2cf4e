/** Runs the files of docs/guides/simulate.md in a project whose Putnext has no native part. */
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { ROOT } from '../project/tree.ts'
import { releaseOnly } from '../support/run-size.ts'

const GUIDE = readFileSync(join(ROOT, 'docs/guides/simulate.md'), 'utf8')
const VITEST = ['node_modules/vitest/vitest.mjs', 'run']
/** Only a release check runs all seeds. Other runs take the one that fails in the guide. */
const SEEDS = releaseOnly() ? { PUTNEXT_SEED: /PUTNEXT_SEED=(\d+)/.exec(GUIDE)![1] } : {}
let project: string

function install(name: string, installedAs = name): void {
  const path = join(project, 'node_modules', name)
  mkdirSync(dirname(path), { recursive: true })
  rmSync(path, { force: true })
  symlinkSync(join(ROOT, 'node_modules', installedAs), path)
}

function edit(file: string, old: string, replacement: string): void {
  const text = readFileSync(join(project, file), 'utf8')
  expect(text).toContain(old)
  writeFileSync(join(project, file), text.replace(old, replacement))
}

/** @returns the output of Node, which must end with `status` */
function node(status: number, args: string[], env: NodeJS.ProcessEnv = {}): string {
  const result = spawnSync(process.execPath, args, {
    cwd: project,
    env: { PATH: process.env['PATH'], TMPDIR: tmpdir(), NO_COLOR: '1', ...env },
    encoding: 'utf8',
    timeout: 280_000,
  })
  const output = result.stdout + result.stderr
  expect(result.status, output).toBe(status)
  return output
}

function expectAsInGuide(command: string, output: string): void {
  const [shown] = GUIDE.split(`$ ${command}\n`)[1]!.split('\n```')
  for (const piece of shown!.split(/\n|\.\.\./)) expect(output).toContain(piece.trim())
}

beforeAll(() => {
  project = mkdtempSync(join(tmpdir(), 'putnext-simulate-guide-'))
  mkdirSync(join(project, 'src'))
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  const filter = (path: string): boolean => !/\.(d\.ts|map)$/.test(path)
  for (const name of ['dist', 'package.json'])
    cpSync(join(ROOT, name), join(project, 'node_modules/putnext', name), { recursive: true, filter })
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  for (const name of [...Object.keys(dependencies), 'aedes', 'express', 'vitest']) install(name)
})

beforeEach(() => {
  for (const [, name, text] of GUIDE.matchAll(/^```js\n\/\/ (\S+)\n(.*?)^```/gms))
    writeFileSync(join(project, name!), text!)
})

afterAll(() => rmSync(project, { recursive: true, force: true }))

it('finds the bug of mqtt 5.5.4 under node:test', () => {
  install('mqtt', 'mqtt-5.5.4')
  expectAsInGuide('node --test sensor.test.js', node(1, ['--test', 'sensor.test.js']))
})

it('passes with mqtt 5.5.5 and with the shop under node:test, where add-ons are forbidden', () => {
  install('mqtt', 'mqtt-5.5.5')
  edit(
    'shop.test.js',
    "{ expect, test } from 'vitest'",
    "test from 'node:test'\nimport assert from 'node:assert'",
  )
  edit('shop.test.js', 'expect(', 'assert.deepStrictEqual(')
  edit('shop.test.js', ').toEqual(', ', ')
  expect(node(0, ['--no-addons', '--import=./sensor.test.js', 'shop.test.js'], SEEDS)).toContain('pass 2')
})

it('finds the double order under vitest, with drawn faults only, and passes once the shop is mended', () => {
  const output = node(1, [...VITEST, '--no-isolate', '--maxWorkers=1', 'shop', 'faults'], SEEDS)
  expect(output).toMatch(/Tests +1 failed \| 1 passed/)
  expectAsInGuide('npx vitest run faults', output)
  expect(existsSync(join(project, /putnext view (\S+)/.exec(output)![1]!))).toBe(true)

  const [, faulty, mended] = /^```diff\n-(.*)\n\+(.*)/m.exec(GUIDE)!
  edit('src/server.js', faulty!, mended!)
  node(0, [...VITEST, '--pool=threads', 'faults'], SEEDS)
})

/** `putnext/simulate` in the projects of users, under each test runner. */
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
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const JEST = [join(ROOT, 'test/node_modules/jest/bin/jest.js'), '--no-cache', '--transform={}', '--runInBand']
const REQUIRED = "const putnext = require('putnext/simulate')\n"
const IMPORTED = "import * as putnext from 'putnext/simulate'\n"
const HANG = "const { hang, later } = require('./hang.cjs')(putnext)\n"
const TIMED_OUT = "describe('a shop', () => { it('hangs', hang, 300); it('goes on', later, 60_000) })"

function runProject(files: Record<string, string>, args: string[]): { output: string; project: string } {
  const project = mkdtempSync(join(tmpdir(), 'putnext-runner-'))
  onTestFinished(() => rmSync(project, { recursive: true, force: true }))
  cpSync(join(import.meta.dirname, 'runners'), project, { recursive: true })
  mkdirSync(join(project, 'node_modules'))
  symlinkSync(ROOT, join(project, 'node_modules/putnext'))
  for (const [name, text] of Object.entries({ 'package.json': '{}', ...files }))
    writeFileSync(join(project, name), text)
  const env = {
    PATH: process.env['PATH'],
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    NO_COLOR: '1',
  }
  const options = { cwd: project, env, encoding: 'utf8', timeout: 240_000 } as const
  const { stdout, stderr, error } = spawnSync(process.execPath, args, options)
  expect(error).toBeUndefined()
  return { output: stdout + stderr, project }
}

function expectGivenUp({ output, project }: ReturnType<typeof runProject>, command: string): void {
  expect(output).toMatch(/seed 48151 was given up at [\d.,]+ s\.\n(# )? +the test waits for/)
  expect(output).toContain(`Again: PUTNEXT_SEED=48151 ${command}\n`)
  expect(existsSync(join(project, '.putnext/seed-48151.jsonl.gz'))).toBe(true)
  expect(output).toContain('the later test took 3600000 ms')
  expect(output).toMatch(/PUTNEXT_UNMATCHED] Warning: hang.cjs:14:\d+: workTime met no operation/)
}

it('has all exports for require and for import', async () => {
  const names = Object.keys(await import('../../../src/entry/simulate.ts'))
  const entry = join(ROOT, 'dist/simulate/entry')
  expect(Object.keys(await import(`${entry}.mjs`))).toEqual(names)
  expect(Object.keys(createRequire(ROOT)(`${entry}.cjs`))).toEqual(names)
})

it('lets Node require an ES module that imports it', () => {
  const files = { 'helper.mjs': `${IMPORTED}export const kind = typeof putnext.simulate` }
  expect(runProject(files, ['-p', "require('./helper.mjs').kind"]).output).toBe('function\n')
})

it('repeats a plain script with its options and arguments', () => {
  const files = { 't.mjs': `${IMPORTED}await putnext.simulate(() => { throw new Error('no') })` }
  const { output } = runProject(files, ['--no-deprecation', 't.mjs', 'x', 'a b'])
  expect(output).toContain("Again: PUTNEXT_SEED=1 node --no-deprecation t.mjs x 'a b'\n")
})

it('works under Jest without a flag, in several files of one process', () => {
  const checks = `${REQUIRED}require('./checks.cjs')(putnext, jest)`
  const asserts = `${REQUIRED}test('asserts', () => putnext.simulate(() => require('node:assert').equal(1, 2)))`
  const run = runProject(
    {
      'one.test.js': checks,
      'two.test.js': checks,
      'asserts.test.js': asserts,
      'hang.test.js': REQUIRED + HANG + TIMED_OUT,
      'setup.js': "process.env.FROM_SETUP = 'yes'",
    },
    [...JEST, '--setupFiles=./setup.js', '--testTimeout=60000'],
  )
  expect(run.output).toMatch(/Tests: +2 failed, 11 passed/)
  expect(run.output).toContain('Again: PUTNEXT_SEED=1 npx jest asserts.test.js -t asserts')
  expect(run.output.match(/Warning.*/g)).toEqual([expect.stringContaining('hang.cjs')])
  expectGivenUp(run, "npx jest hang.test.js -t 'a shop hangs'")
})

it("counts the code of hosts in Jest's coverage, and repeats a test with its configuration", () => {
  const functions = ['hosts', 'direct', 'unused'].map(name => `exports.${name} = () => {\n  return 1\n}\n`)
  const test = `${REQUIRED}test('covers', () => putnext.simulate({ seeds: 2, record: false }, async sim => {
    await (await sim.host('a', 'counted.js')).run(({ hosts }) => hosts())
    const b = await sim.host('b', 'counted.mjs')
    await b.run(({ fail }) => fail())
    require('./counted.js').direct()
    expect(sim.seed).toBe(1)
  }), 60_000)`
  const files = {
    'counted.js': functions.join(''),
    'counted.mjs': "await null\nexport const fail = () => console.log(new Error('no stock').stack)",
    'a.test.js': test,
    'own.json': '{ "collectCoverage": true, "coverageReporters": ["lcovonly"] }',
  }
  const { output, project } = runProject(files, [...JEST, '--config', 'own.json'])
  const lines = readFileSync(join(project, 'coverage/lcov.info'), 'utf8').match(/^(SF|DA):.*/gm)
  // The failing seed runs twice, and the test's own import loads the file once more.
  expect(lines!.join(' ')).toBe(
    'SF:counted.js DA:1,4 DA:2,3 DA:4,4 DA:5,3 DA:7,4 DA:8,0 SF:counted.mjs DA:1,3 DA:2,3',
  )
  expect(output).toContain('Again: PUTNEXT_SEED=2 npx jest --config own.json a.test.js -t covers')
  expect(output).toMatch(/b\| Error: no stock\n +b\| +at .*counted.mjs:2:39/)
})

it("works in Jest's ES modules", () => {
  const test = `${IMPORTED}import checks from './checks.cjs'
    process.env.FROM_SETUP = 'yes'
    checks(putnext, import.meta.jest)
    const copy = () => import('./node_modules/putnext/dist/simulate/index.js').then(one => one.simulate(() => {}))
    test('a copy is refused', () => expect(copy()).rejects.toHaveProperty('code', 'ERR_NOT_SUPPORTED'))`
  const args = ['--experimental-vm-modules', ...JEST, '--testMatch=**/*.test.mjs', '--testTimeout=60000']
  expect(runProject({ 'a.test.mjs': test }, args).output).toMatch(/Tests: +6 passed, 6 total/)
})

it("works in vitest's VM pools", () => {
  const test = `${IMPORTED}import checks from './checks.cjs'
    import hanging from './hang.cjs'
    const { hang, later } = hanging(putnext)
    ${TIMED_OUT}
    checks(putnext, vi)`
  const server = '{ deps: { external: [/\\/dist\\//, /\\.cjs$/] } }'
  const config = `export default { test: { globals: true, env: { FROM_SETUP: 'yes' }, server: ${server} } }`
  const args = [
    join(ROOT, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--pool=vmThreads',
    '--testTimeout=60000',
  ]
  const run = runProject({ 'a.test.mjs': test, 'vitest.config.mjs': config }, args)
  expect(run.output).toMatch(/Tests +1 failed \| 6 passed/)
  expectGivenUp(run, 'npx vitest run a.test.mjs -t hangs')
})

it("reports mocha's time-out", () => {
  const tests = "it('hangs', hang).timeout(300); it('goes on', later).timeout(60_000)"
  const files = { 'a.js': `${REQUIRED}${HANG}describe('a shop', () => { ${tests} })` }
  const run = runProject(files, [join(ROOT, 'test/node_modules/mocha/bin/mocha.js'), 'a.js'])
  expectGivenUp(run, "npx mocha a.js -g 'a shop hangs'")
})

it("reports the time-out of node:test, without being given the test's signal", () => {
  const tests = `const { test } = require('node:test')
    test('hangs', { timeout: 300 }, async () => { await null; await hang() })
    test('goes on', later)`
  const run = runProject({ 'a.js': REQUIRED + HANG + tests }, ['--test', '--test-reporter=tap', 'a.js'])
  expectGivenUp(run, 'node --test a.js')
})

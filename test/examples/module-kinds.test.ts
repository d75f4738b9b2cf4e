// @module-tag heavy
/** `putnext module new`: each kind in each language passes its own test, `module check` and `tsc`. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

const KINDS = ['packet', 'connection', 'transport', 'congestion', 'queue', 'driver', 'protocol']
const project = mkdtempSync(join(tmpdir(), 'putnext-kinds-'))
const read = (path: string): string => readFileSync(join(project, path), 'utf8')

function run(program: string, words: string, code = 0): string {
  const env = { PATH: process.env['PATH'], NO_COLOR: '1' }
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [PACKAGE_ROOT + program, ...words.split(' ')],
    { cwd: project, env, encoding: 'utf8' },
  )
  expect(status, stdout + stderr).toBe(code)
  return stdout + stderr
}
const putnext = (words: string, code = 0): string => run('dist/cli/main.js', words, code)

beforeAll(() => {
  mkdirSync(join(project, 'node_modules'))
  symlinkSync(PACKAGE_ROOT, join(project, 'node_modules/putnext'))
  for (const name of ['vitest', '@types'])
    symlinkSync(`${PACKAGE_ROOT}node_modules/${name}`, join(project, 'node_modules', name))
  // As `npm init -y` of npm 11 writes it.
  writeFileSync(join(project, 'package.json'), '{ "type": "commonjs" }')
  putnext('module new plain --language ts')
  for (const kind of KINDS) {
    putnext(`module new ${kind} --kind ${kind}`)
    putnext(`module new my-${kind} --kind ${kind} --language js`)
  }
})

afterAll(() => rmSync(project, { recursive: true }))

it('all fifteen pass their tests', () => {
  const said = run(
    'node_modules/vitest/vitest.mjs',
    'run --no-isolate --maxWorkers=1 --config packet/vitest.config.mjs',
  )
  expect(said).toMatch(/Test Files +15 passed \(15\)/)
})

it('those in TypeScript pass tsc --strict', () => {
  writeFileSync(join(project, 'tsconfig.json'), read('packet/tsconfig.json'))
  expect(run('node_modules/typescript/bin/tsc', '--strict --listFiles')).toContain('transport.test.ts')
})

it('module check passes each kind under its name, and reports the rule that a transport breaks', () => {
  const mute = read('my-transport/my-transport.mjs')
    .replace('my-transport', 'mute')
    .replace('send(RESET, 0)', '{}')
  writeFileSync(join(project, 'mute.mjs'), mute)
  const all = [
    ...KINDS.map(kind => `export { default as ${kind} } from './my-${kind}/my-${kind}.mjs'`),
    "export { default } from './mute.mjs'",
    "import { compliance as ofPacket } from './my-packet/my-packet.mjs'",
    // The other kinds do not have the packet module's options.
    'export const compliance = { transparent: ofPacket.transparent, bad: ofPacket.bad }',
  ]
  writeFileSync(join(project, 'all.mjs'), all.join('\n'))
  const said = putnext('module check all.mjs --timeout 200s', 3)
  for (const kind of KINDS) expect(said).toContain(`my-${kind}:\n  ok `)
  expect(said).toMatch(/^mute:\n {2}FAIL reset: .*\n {7}waited in vain.*\n {7}the client/m)
  expect(said).toMatch(/^1 of \d+ rules broken/m)
})

it('JavaScript keeps the comments and the layout', () => {
  expect(read('my-transport/my-transport.mjs')).toContain(
    '  }\n\n  /** Gives the expected packet to the program. Returns false if it has no room, or the peer sends on after its FIN. */\n  function deliver(kind, data) {\n',
  )
})

it('TypeScript without a kind is a plain module, which loads and keeps the rules', () => {
  expect(putnext('module check plain/plain.ts')).toMatch(/^plain:\n( {2}ok .*\n)+all \d+ rules kept\n$/)
})

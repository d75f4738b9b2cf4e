/** The core, in a copy of the tree from which the distributed layer and the features are deleted. */
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { CORE } from '../../../scripts/project/test/files.mjs'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { THRIFTY_COMPILER } from '../../support/compiler.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { withoutImports } from './without-imports.ts'

const COPIED = [
  'src',
  'test',
  'scripts',
  'docs/examples/modules',
  'package.json',
  'tsconfig.json',
  'tsconfig.build.json',
]
const TSC = 'node_modules/typescript/bin/tsc'

const MODULE = `import { writeFileSync } from 'node:fs'
import { putnext } from 'putnext/streams'
const noting = side => (q, mp) => {
  writeFileSync(new URL(side, import.meta.url), '')
  putnext(q, mp)
}
export default {
  name: 'noting',
  hiwat: 65536,
  lowat: 16384,
  open: () => null,
  close: () => {},
  read: { put: noting('read') },
  write: { put: noting('written') },
}
`
const LAB = `version: 1
name: pncore
modules: [./noting.mjs]
nodes:
  a: { addresses: [10.77.1.2/24], modules: [noting] }
  b: { addresses: [10.77.2.2/24], services: [echo] }
links: [a -- b]
`

let folder = ''
const at = (path: string): string => join(folder, path)

function node(...args: string[]): { status: number | null; text: string } {
  const env = { ...process.env, ...THRIFTY_COMPILER, PUTNEXT_STATE_DIR: at('state') }
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, env, encoding: 'utf8' })
  return { status, text: stdout + stderr }
}

function putnext(...args: string[]): string {
  const { status, text } = node('dist/cli/main.js', ...args)
  expect(status, text).toBe(0)
  return text
}

beforeAll(() => {
  folder = mkdtempSync(join(memoryFolder(), 'putnext-core-'))
  for (const path of COPIED)
    cpSync(PACKAGE_ROOT + path, at(path), {
      recursive: true,
      filter: from => !/\/(distributed|features|node_modules|released)$/.test(from),
    })
  // The copy's build replaces build/code-cache. The clone must keep its own, or all later commands start slowly.
  mkdirSync(at('build'))
  for (const path of ['node_modules', 'build/putnext.node', 'prebuilds'])
    symlinkSync(PACKAGE_ROOT + path, at(path))
  for (const name of readdirSync(at('src/entry')).filter(one => one.endsWith('.ts'))) {
    const path = at(`src/entry/${name}`)
    writeFileSync(path, withoutImports(readFileSync(path, 'utf8'), /\/(distributed|features)\//))
  }
  writeFileSync(at('noting.mjs'), MODULE)
  writeFileSync(at('lab.yaml'), LAB)
  // Without PATH, since the build needs only Node.
  const built = spawnSync(process.execPath, [at('scripts/build')], {
    env: THRIFTY_COMPILER,
    encoding: 'utf8',
  })
  expect(built).toMatchObject({ status: 0, stdout: '', stderr: 'build: compiling TypeScript to dist/\n' })
})
afterAll(() => rmSync(folder, { recursive: true }))

it('the core and its tests pass the type check', () => {
  const include = ['src', ...CORE].map(one => `${one}/**/*.ts`)
  const exclude = ['src/tools/page']
  writeFileSync(at('core.json'), JSON.stringify({ extends: './tsconfig.json', include, exclude }))
  for (const project of ['core.json', 'src/tools/page'])
    expect(node(TSC, '-p', project, '--singleThreaded')).toEqual({ status: 0, text: '' })
})

it('a service of the layer is unknown', () => {
  writeFileSync(at('store.yaml'), LAB.replace('[echo]', '[store]'))
  const { status, text } = node('dist/cli/main.js', 'lab', 'up', 'store.yaml', '--mode', 'sim')
  expect(status).not.toBe(0)
  expect(text).toMatch(/unknown.*store/)
})

const reason = missing('shim', 'namespaces', 'tun')

it.skipIf(reason !== '')(
  titleWithSkipReason("a ping passes a user's module in a lab in namespaces", reason),
  () => {
    onTestFinished(() => void node('dist/cli/main.js', 'lab', 'down', 'pncore'))
    putnext('lab', 'up', 'lab.yaml', '--mode', 'netns')
    const sides = [at('read'), at('written')]
    for (const side of sides) rmSync(side, { force: true })
    const answer = putnext('ping', 'pncore/a', '10.77.2.2', '-c', '1', '-W', '60s', '--json')
    expect(JSON.parse(answer).result.summary).toMatchObject({ received: 1 })
    expect(sides.filter(side => !existsSync(side))).toEqual([])
    putnext('lab', 'down', 'pncore')
  },
)

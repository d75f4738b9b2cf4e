// The hooks of the loader, and the places in stack traces.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { type SimulateOptions, simulate } from '../../src/entry/simulate.ts'

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'putnext sources ')))
afterAll(() => rmSync(directory, { recursive: true }))

/** Runs the first file. */
async function logOf(
  files: Record<string, string>,
  options: SimulateOptions = {},
): Promise<readonly string[]> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
  const [result] = await simulate({ directory, record: false, ...options }, async sim => {
    const host = await sim.host('a', Object.keys(files)[0]!)
    await sim.sleep('1ms')
    return host.log
  })
  return result!.value
}

it('a stack has the places that Node gives, also after rewritten calls and through the map of a file', async () => {
  const map = { version: 3, sourceRoot: 'src', sources: ['built.ts'], names: [], mappings: 'AAIE' }
  const log = await logOf({
    'calls.mjs': `import { one, show } from './show.mjs'; import built from './built.cjs'
      export default one() + one() + built(() => show(import.meta))`,
    'show.mjs': `export const one = () => 1; export function show() {
      console.log(new Error().stack.match(/[\\w/]+\\.\\w+:\\d+:\\d+/g).slice(0, 4).join()) }`,
    'built.cjs': 'module.exports = call => call()\n//# sourceMappingURL=built.map',
    'built.map': JSON.stringify(map),
  })
  const printed = execFileSync(process.execPath, ['calls.mjs'], { cwd: directory, env: {} })
  const places = (text: string) => text.split(',').map(place => place.trim().replace(/^\w*\//, ''))
  expect(places(log[0]!)).toEqual(places(`${printed}`).with(2, 'src/built.ts:5:3'))
})

const DISPOSED = `{ [Symbol.dispose]: () => console.log('disposed') }`
const SYNTAX = {
  'using.mjs': `await using a = ${DISPOSED}; for (using b of [${DISPOSED}]) console.log('used')`,
  'using.cjs': `#!/usr/bin/env node\nusing a = ${DISPOSED}; import('os'); console.log(typeof require, new.target); return`,
  'loop.mjs': 'for await (const one of [1]) console.log(one)',
  'sets.mjs': `console.log(/[\\p{L}--[a-z]]/dv.test('a'))`,
  'modifiers.mjs': `console.log(/(?i:a)(?:(?<x>b)|(?<x>c))/.exec('Ac').groups.x)`,
  'attributes.mjs': `export { default } from './one.json' with { type: 'json' }
    console.log((await import('./one.json', { with: { type: 'json' } })).default)`,
  'source.mjs': `import source empty from './empty.wasm'; import source from './one.json' with { type: 'json' }
    console.log(empty instanceof WebAssembly.Module, empty === await import.source('./empty.wasm'), source)
    console.log(await import.source('./loop.mjs').catch(error => error.name + error.code))`,
  'source.cjs': `import.source('./empty.wasm').then(empty => console.log(WebAssembly.Module.exports(empty)))`,
  'defer.mjs': `export const never = () => import.defer('os')`,
}

it.each(Object.entries(SYNTAX))('runs or refuses the syntax of %s, as this Node does', async (name, text) => {
  const files = { [name]: text, 'one.json': '1', 'empty.wasm': '\0asm\x01\0\0\0' }
  const outcome = await logOf(files).catch(error => error.cause?.name ?? error.name)
  const { status, stdout, stderr } = spawnSync(process.execPath, [name], { cwd: directory, env: {} })
  const lines = `${stdout}`.split('\n').slice(0, -1)
  expect(outcome).toEqual(status === 0 ? lines : /^\w*Error/m.exec(`${stderr}`)![0])
})

it('calls each hook once for a file, and applies its map to the error of the test', async () => {
  const calls: string[] = []
  const options: SimulateOptions = {
    seeds: 2,
    resolve: name => (name === '~word' ? join(directory, 'word.txt') : undefined),
    transform(text, file) {
      calls.push(file.slice(directory.length + 1))
      const map = { version: 3, sources: ['any'], names: [], mappings: ';AAEG' }
      if (file.endsWith('.txt')) return { code: `\nexport default () => { throw new Error('${text}') }`, map }
      return undefined
    },
  }
  const files = { 'hooked.mjs': "import fail from '~word'; fail()", 'word.txt': 'broken' }
  const error = await logOf(files, options).catch(error => error)
  expect(error.message).toContain('host a: broken')
  expect(error.stack).toContain(`${directory}/word.txt:3:4`)
  expect(calls).toEqual(['hooked.mjs', 'word.txt'])
  const other = { ...options, transform: (text: string) => text.replace('broken', 'export default Date') }
  expect(await logOf({ 'hooked.mjs': files['hooked.mjs'] }, other)).toEqual([])
})

it.each([
  [{ transform: 'swc' }, 'simulate: transform: must be a function'],
  [{ transform: async () => '' }, '"transform" must return code at once'],
  [{ resolve: async () => 'fs' }, '"resolve" must return a string at once'],
])('refuses the hook %o', async (options, message) => {
  await expect(logOf({ 'plain.cjs': "require('os')" }, options as never)).rejects.toThrow(message)
})

it('says what to install for TypeScript that needs a compiler', async () => {
  await expect(logOf({ 'decorated.ts': 'let a: = 1' })).rejects.toThrow(
    /^(?!.*decorated\.ts: .*decorated\.ts: ).*install typescript, @swc\/core or esbuild/s,
  )
})

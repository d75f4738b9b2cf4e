// @module-tag long
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { loadModuleFile } from './module-loader.ts'

let directory: string

beforeEach(() => {
  directory = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-loader-')))
})

afterEach(() => rmSync(directory, { recursive: true }))

function write(name: string, ...lines: readonly string[]): string {
  const path = join(directory, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, lines.join('\n'))
  return path
}

// Here the test runner reads module files; what Node says of them is in src/tools/cli/module/module-commands.test.ts.
describe('node/module-loader', () => {
  it('what cannot be parsed: file and line', async () => {
    const path = write('bad.mjs', 'export const one = 1', 'export const two = {', '  x: 1,,', '}')
    await expect(loadModuleFile(path)).rejects.toMatchObject({
      code: 'ERR_BAD_CONFIG',
      message: expect.stringContaining(`${path}:3 does not load`) as string,
    })
  })

  it('what throws while it is loaded: file and line', async () => {
    const path = write('throws.mjs', '// first', 'throw new RangeError("too far")')
    await expect(loadModuleFile(path)).rejects.toMatchObject({
      message: expect.stringContaining(`${path}:2 does not load: too far`) as string,
    })
  })

  it('what fails in another file says so without a line of this one', async () => {
    write('inner.mjs', 'export const = 1')
    const path = write('outer.mjs', 'import "./inner.mjs"')
    await expect(loadModuleFile(path)).rejects.toMatchObject({
      message: expect.stringMatching(/outer\.mjs does not load: \w/) as string,
    })
  })

  it.each([
    ['null.rate', 'ERR_MODULE_FAULT'],
    ["options.integer('rate', 1, 9)", 'ERR_BAD_CONFIG'],
  ])('an error in open names the module, the link, the file and the line: %s', async (mistake, code) => {
    const kit = new URL('../../stack/packet/index.ts', import.meta.url).href
    const path = write(
      'inner.mjs',
      `import { definePacketModule } from '${kit}'`,
      `export const mine = definePacketModule({ name: 'mine', open: options => ${mistake} })`,
    )
    write('outer.mjs', 'export * from "./inner.mjs"')
    for (const file of ['inner.mjs', 'outer.mjs']) {
      const links = [{ name: 'w0', driver: 'wire', wire: 'one', modules: ['mine'] }]
      const config = checkNodeConfig({ version: 1, name: 'n1', modules: [file], links })
      await expect(Node.start(config, { shim: null, directory })).rejects.toMatchObject({
        code,
        message: expect.stringContaining(`(opening the module mine on w0, at ${path}:2)`) as string,
      })
    }
  })

  it("an error in a queue's init names the file and the line", async () => {
    const path = write(
      'queue.mjs',
      "export const slow = { kind: 'queue', name: 'slow', enqueue() {}, dequeue() {},",
      'init: () => null.rate }',
    )
    const links = [
      {
        name: 'w0',
        driver: 'wire',
        wire: 'one',
        modules: [{ impair: { rate: '1mbit', queue: 'slow' } }],
      },
    ]
    const config = checkNodeConfig({ version: 1, name: 'n1', modules: ['queue.mjs'], links })
    await expect(Node.start(config, { shim: null, directory })).rejects.toThrow(`(at ${path}:2)`)
  })

  it('a node whose configuration names such a file does not start, and says the same', async () => {
    write('bad.mjs', '', 'let')
    const config = checkNodeConfig({ version: 1, name: 'n1', modules: ['bad.mjs'] })
    await expect(Node.start(config, { shim: null, directory })).rejects.toMatchObject({
      code: 'ERR_BAD_CONFIG',
      message: expect.stringContaining('bad.mjs:2 does not load') as string,
    })
  })
})

it.each([
  ['tenth', '.', "name the module's file: tenth/tenth.ts"],
  ['./tenth', '.', "name the module's file: tenth/tenth.ts"],
  ['tenth/', '.', "name the module's file: tenth/tenth.ts"],
  ['tenth', 'tenth', "name the module's file: tenth.ts"],
  ['./', 'tenth', "name the module's file: tenth.ts"],
  ['renamed', '.', "name the module's file: renamed/hop.mjs"],
  ['./loose', '.', "name the module's file: loose/loose.mjs"],
  ['other', '.', "other is a folder: name the module's file in it"],
  ['./broken', '.', 'its package.json must name a file that exists: "exports": "./hop.mjs"'],
  ['absent', '.', 'install it there: npm install absent'],
])('the hint for the module %s in the folder %s', async (name, folder, hint) => {
  write('tenth/package.json', '{"name": "tenth", "exports": "./tenth.js"}')
  write('renamed/package.json', '{"name": "hop", "exports": "./hop.mjs"}')
  write('broken/package.json', '{"name": "broken", "exports": "./gone.js"}')
  for (const file of ['tenth/tenth.ts', 'renamed/hop.mjs', 'loose/loose.mjs', 'other/notes.txt']) write(file)
  await expect(loadModuleFile(name, join(directory, folder))).rejects.toMatchObject({ hint })
})

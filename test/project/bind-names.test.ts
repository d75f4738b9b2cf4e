import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, it } from 'vitest'

const SCRIPT = fileURLToPath(new URL('../../scripts/project/bind-names.mjs', import.meta.url))

const FILES = {
  'package.json': '{ "type": "module" }',
  'values.js': [
    'export const ONE = 1;',
    'export const twice = n => add(n, n);',
    'export function add(a, b) { return a + b }',
    'export class Box {}',
  ].join('\n'),
  'user.js': [
    `import { Box, ONE, twice as double } from './values.js';`,
    `import * as all from './values.js';`,
    'console.log(double(ONE), Box.name, double.name, Object.keys(all).join())',
  ].join('\n'),
}

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-bind-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const node = (...args: string[]): string =>
  execFileSync(process.execPath, args, { encoding: 'utf8', stdio: 'pipe' })

it('the build makes imports and exports constants, and keeps names, lines and times', () => {
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text)
  const user = join(folder, 'user.js')
  utimesSync(user, 1_000, 1_000)
  node(SCRIPT, folder)
  expect(readFileSync(user, 'utf8').split('\n')[0]).toBe(
    `import { Box as Box$, ONE, twice as double$ } from './values.js'; const Box = Box$, double = double$;`,
  )
  expect(readFileSync(join(folder, 'values.js'), 'utf8').split('\n')[3]).toBe(
    '       class Box {} const Box$ = Box; export { Box$ as Box };',
  )
  expect(statSync(user).mtimeMs).toBe(1_000_000)
  expect(node(user)).toBe('2 Box twice Box,ONE,add,twice\n')
})

it('the build refuses an exported variable', () => {
  writeFileSync(join(folder, 'count.js'), 'export let count = 0;')
  expect(() => node(SCRIPT, folder)).toThrow(/count\.js exports a variable/)
})

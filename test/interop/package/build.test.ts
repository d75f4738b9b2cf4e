/** When scripts/build builds what, on few sources. core-alone.test.ts and install.test.ts build a whole tree. */
import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { buildInputs } from '../../../scripts/project/build/inputs.mjs'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'

const COPIED = [
  ...['scripts', 'package.json', 'tsconfig.json', 'tsconfig.build.json'],
  ...['src/entry/main.ts', 'src/entry/start'],
  ...['tsconfig.json', 'index.html', 'icon.svg'].map(name => `src/tools/page/${name}`),
]
/** The other files at which the build begins. */
const EMPTY = [
  ...Object.values(buildInputs(PACKAGE_ROOT)),
  ...['src/tools/page/main.tsx', 'src/tools/copies/preload.ts', 'src/stack/host/process/stall-thread.ts'],
]

it('the build goes by the contents of the sources, adds missing types alone, leaves nothing stale, and needs only Node', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-build-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const at = (path: string): string => join(folder, path)
  for (const path of EMPTY) {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), 'export {}\n')
  }
  for (const path of COPIED) cpSync(PACKAGE_ROOT + path, at(path), { recursive: true })
  symlinkSync(`${PACKAGE_ROOT}node_modules`, at('node_modules'))
  const node = (...args: string[]) => spawnSync(process.execPath, args, { env: {}, encoding: 'utf8' })
  const build = () => node(at('scripts/build'), '--if-changed', '--no-types')

  expect(build()).toMatchObject({ status: 0, stderr: 'build: compiling TypeScript to dist/\n' })
  writeFileSync(at('dist/chunks/old.part.js'), '')
  utimesSync(at('src/entry/main.ts'), new Date(2100, 0), new Date(2100, 0))
  expect(build()).toMatchObject({ status: 0, stderr: '' })

  expect(existsSync(at('dist/entry/index.d.ts'))).toBe(false)
  expect(node(at('scripts/build'), '--if-changed').status).toBe(0)
  expect(['dist/entry/index.d.ts', 'dist/chunks/old.part.js'].map(at).map(existsSync)).toEqual([true, true])
  expect(build()).toMatchObject({ status: 0, stderr: '' })

  appendFileSync(at('src/entry/main.ts'), `console.log('changed')\n`)
  utimesSync(at('src/entry/main.ts'), 0, 0)
  expect(build().status).toBe(0)
  expect(node(at('dist/cli/main.js'), '--version').stdout).toContain('changed')
  expect(existsSync(at('dist/chunks/old.part.js'))).toBe(false)

  appendFileSync(at('src/entry/main.ts'), '(\n')
  expect(build()).toMatchObject({ status: 1, stderr: expect.stringContaining('src/entry/main.ts') })
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import { simulateLab } from './lab.ts'

const MODULE = `export default { name: 'broken', hiwat: 2, lowat: 1, read: { put() {} }, write: { put() {} },
  open() { throw new Error('no rate') }, close() {} }`
const LAB = `version: 1
name: x
nodes: { a: , b: , c: }
links: [a -- b, { endpoints: [b, c], modules: [./broken.mjs] }]`

it.each([
  ['sim', simulateLab.bind(null, FEATURES)],
  ['inproc', InprocLab.start],
])("an error in a module's open names its node, link, file and line in mode %s", async (mode, start) => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-open-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'broken.mjs'), MODULE)
  await expect(start(parseLab('f', LAB, { mode, directory }))).rejects.toThrow(
    /^node b on b--c: .*no rate \(opening the module broken on eth1, at .*broken.mjs:2\)/,
  )
})

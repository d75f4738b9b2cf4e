import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { loadArms } from './arm-file.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-arms-'))
afterAll(() => rmSync(folder, { recursive: true }))
let count = 0

function armFile(keys: string): string {
  const path = join(folder, `${count++}.mjs`)
  writeFileSync(path, `export default { ...{ version: 1, name: 'mine' }, ${keys} }`)
  return path
}

it('an arm is standard but for what it names, and can be compared with another', async () => {
  const other = "name: 'other', against: 'mine', write: 'owned', device: { mtu: 9000 }"
  expect(await loadArms(FEATURES, [armFile(''), armFile(other)])).toMatchObject([
    { against: 'g', read: 'messages', write: 'messages', steps: { mtu: 1_500, offload: 'segmentation' } },
    { against: 'mine', read: 'messages', write: 'owned', steps: { mtu: 9_000, offload: 'segmentation' } },
  ])
})

it.each([
  ['version: 2, novel: 1', ': version must be 1, but is 2'],
  ['name: undefined', ': name must be 2 to 24'],
  ["name: 'standard'", ': another arm has the name "standard"'],
  ["against: 'mine'", ": against must be one of standard, read-write, but is 'mine'"],
  ["wirte: 'copy'", ' has the unknown key "wirte"'],
  ["read: 'owned'", ": read must be one of messages, copy, but is 'owned'"],
  ['device: { mtu: 70000 }', ': device.mtu must be a whole number from 576 to 65520'],
  ['device: { offload: true }', ': device.offload must be one of'],
  ['modules: []', ': modules must be an object with connection or link'],
  ["modules: { link: ['nonesuch'] }", ': modules.link[0] must be one of'],
  ['modules: { connection: [undefined] }', ': modules.connection[0] must be a ModuleInfo'],
  ["modules: { link: [{ name: 'half' }] }", ': modules.link[0] must be a ModuleInfo (name, hiwat,'],
])('refuses %s', async (keys, text) => {
  const path = armFile(keys)
  await expect(loadArms(FEATURES, [path])).rejects.toThrow(path + text)
})

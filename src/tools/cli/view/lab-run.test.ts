import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readLab } from '../../../entry/lab.ts'
import { LabProcess, type RunMessage } from '../../view/live/lab-process.ts'

const MODULE = `export default { name: 'hop', hiwat: 2, lowat: 1, read: { put() {} }, write: { put() {} },
  open: () => ({}), close() {} }`
const LAB = 'version: 1\nname: x\nmodules: [./hop.mjs]\nnodes: {a: {modules: [hpo]}, b: }\nlinks: [a -- b]\n'

it('a module name that no file defines is reported with the names that the files do define', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'pn-lab-run-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'lab.yaml')
  writeFileSync(file, LAB)
  writeFileSync(join(folder, 'hop.mjs'), MODULE)
  const topology = readLab(file, { mode: 'sim' })
  const update: RunMessage[] = []
  const order = { file, topology, files: [], state: join(folder, 's'), pace: undefined }
  const child = new LabProcess(order, one => update.push(one))
  onTestFinished(() => child.stop())
  await child.ended
  expect(update.at(-1)).toMatchObject({
    mistake: { text: expect.stringMatching(/no module named "hpo".*hop\.mjs defines the module "hop"/) },
  })
})

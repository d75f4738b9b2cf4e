import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { openStore } from '../../../../distributed/store/server/open.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }
let folder: string
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-journal-'))
  const store = await openStore(folder)
  await store.put('ä', '1')
  await store.remove('ä')
  await store.close()
})
afterAll(() => rmSync(folder, { recursive: true }))

it('journal verify and inspect read what a store has written', async () => {
  const verified = await runLine(PROGRAM, `journal verify ${folder}`)
  expect(verified.stdout).toBe(
    'ok: the store "store" has entries 1 to 3 in 1 segments\n  J2: closed in order\n',
  )
  const { stdout } = await runLine(PROGRAM, `journal inspect ${folder}/log-0000000000000001`)
  expect(stdout).toMatch(/^1 found cluster \d+\n2 change put "ä" \(1 bytes\)\n3 change remove "ä"\n$/)
})

it('damage is exit code 3, and says where', async () => {
  const log = join(folder, readdirSync(folder).find(name => name.startsWith('log'))!)
  writeFileSync(log, 'x', { flag: 'r+' })
  const { code, stdout } = await runLine(PROGRAM, `journal verify ${folder}`)
  expect(code).toBe(3)
  expect(stdout).toContain('J6')
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { LabJournal } from '../state/journal.ts'
import { OtherFaults } from './other-faults.ts'

it("counts the journal's faults during a play, except for the play's own", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-faults-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'journal')
  using journal = new LabJournal(path)
  const cut = (): void => journal.write({ kind: 'fault', what: 'link a--b', value: 'down' })
  cut()
  const faults = new OtherFaults(path)
  await faults.exclude(async () => cut())
  journal.write({ kind: 'settled', node: 'a' })
  expect(faults.count()).toBe(0)
  journal.write({ kind: 'signalled', node: 'a', action: 'pause', us: 0 })
  await faults.exclude(async () => cut())
  cut()
  expect(faults.count()).toBe(2)
})

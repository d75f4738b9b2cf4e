// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { showPage } from '../../../../../test/support/cli/show-page.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import type { LabReply, WhyReply } from '../../../../tools/timeline/api-types.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }
const folder = mkdtempSync(join(tmpdir(), 'pn-view-'))
const env = { PUTNEXT_STATE_DIR: join(folder, 's') }
const LOST = `version: 1
name: lost
mode: sim
nodes: {s: {services: {store: {directory: /s}}}, c: }
links: [{endpoints: [c, s], impair: {delay: 10ms}}]
events: [at 0s: backup s, at 1s: restore s for=100ms]`
afterAll(() => rmSync(folder, { recursive: true }))

it('shows the seed of a campaign that has lost data, at the first wrong answer', async () => {
  const file = join(folder, 'lost.yaml')
  writeFileSync(file, LOST)
  expect((await runLine(PROGRAM, `sim run ${file} --seeds 3 --seconds 0.3`, { env })).code).toBe(3)
  const page = await showPage(PROGRAM, 'sim replay 3 --view', env)
  await page.when(({ findings }) => findings.length > 0)
  const { opening } = await page.ask<LabReply>('lab')
  const why = await page.ask<WhyReply>(`why?q={"id":${opening.selected}}`)
  expect(why.event).toMatchObject({ isProblem: true, key: opening.filter!.key })
  expect(JSON.stringify(why)).toContain('restore s')
  expect(why.event.text).not.toContain('undefined')
  expect(why.causes[0]!.event.text).toMatch(/has done: read \S+ \[\]$/)
  expect((await page.stop()).code).toBe(3)
})

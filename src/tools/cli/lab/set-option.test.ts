import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'

const TEXT = `version: 1
name: variable
mode: sim
variables: { delay: 1ms }
nodes: { a: , b: }
links: [{ endpoints: [a, b], impair: { delay: $delay } }]
events: [at 0s: ping a b for=1s]
`

describe('--set', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-set-'))
  const file = join(folder, 'lab.yaml')
  const run = (command: string, words: string) =>
    runLine({ commands: COMMANDS, groups: GROUPS }, `${command} ${file} ${words}`)
  writeFileSync(file, TEXT)
  afterAll(() => rmSync(folder, { recursive: true }))

  it('changes the lab that runs, and its drawing', async () => {
    expect((await run('lab up', '--set delay=21ms')).stdout).toContain('42.000 ms on average')
    expect((await run('lab draw', '--set delay=21ms')).stdout).toContain('21ms')
  })

  it.each(['lab up', 'lab draw', 'view', 'sim run'])('%s checks the lab with the value', async command => {
    const output = await run(command, '--set delay=slowly')
    expect(output).toMatchObject({ code: 78, stderr: expect.stringContaining('"slowly"') })
  })
})

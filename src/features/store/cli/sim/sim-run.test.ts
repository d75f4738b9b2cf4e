// @module-tag long
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { parseHistory } from '../../../../distributed/campaign/history.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }

const STORES = fileURLToPath(new URL('../../../../../docs/examples/labs/stores.yaml', import.meta.url))
/** Of which every seed fails. */
const BROKEN = 'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {loss: 100%}}]\n'

describe('cli/sim-lab', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-sim-'))
  afterAll(() => rmSync(folder, { recursive: true }))

  it('sim run LAB: a line for each seed, and the history of the last', async () => {
    const history = join(folder, 'h.jsonl')
    const line = ['sim', 'run', STORES, '--seeds', '1-2', '--seconds', '0.5', '--history', history]
    const messages = await runLine(PROGRAM, line)
    expect(messages.code).toBe(0)
    expect(messages.stdout).toMatch(/^seed 1: ok, \d+ faults, \d+ operations, .+\nseed 2: ok, .+\n$/)
    const events = parseHistory(readFileSync(history, 'utf8'))
    expect(messages.stdout).toContain(`${events.filter(({ type }) => type === 'invoke').length} operations`)
  })

  it('sim run takes its seeds and its shard from the environment', async () => {
    const env = { PUTNEXT_SEED: '1-2,7', PUTNEXT_SHARD: '3/3' }
    const line = 'sim run tcp'
    expect((await runLine(PROGRAM, line, { env })).stdout).toMatch(/^seed 7: ok.*\n$/)
    expect(await runLine(PROGRAM, line, { env: { PUTNEXT_SHARD: '0/3' } })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('from 1/8 to 8/8'),
    })
  })

  it('what fails begins with its seed, and says how to see it again; replay and shrink do', async () => {
    const lab = join(folder, 'broken.yaml')
    writeFileSync(lab, BROKEN)
    const env = { PUTNEXT_STATE_DIR: folder }
    expect(await runLine(PROGRAM, 'sim replay 5', { env })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('LAB is missing'),
    })
    const run = await runLine(PROGRAM, `sim run ${lab} --seeds 5-5 --seconds 1`, { env })
    expect(run.code).toBe(3)
    expect(run.stdout).toMatch(/^seed 5: FAILED, .+\n {2}after the faults: no ping from a to b is answered\n/)
    expect(run.stderr).toContain(`again: putnext sim replay ${lab} 5 --seconds 1`)
    expect(run.stderr).toContain(`putnext sim replay ${lab} 5 --seconds 1 --view`)
    const replay = await runLine(PROGRAM, 'sim replay 5', { env })
    expect(replay.code).toBe(3)
    expect(replay.stdout).toBe(run.stdout)
    expect(replay.stderr).toMatch(/^0\.000 s: a: node\.\w+: /m)
    for (const words of ['sim run', 'lab up', 'lab draw', 'node run'])
      expect((await runLine(PROGRAM, `${words} ${join(folder, 'broken')}`)).stderr).toContain(
        `did you mean "${lab}"?`,
      )
    const shrunk = await runLine(PROGRAM, `sim shrink ${lab} 5 --seconds 1 --json`)
    expect(shrunk.code).toBe(3)
    expect(JSON.parse(shrunk.stdout)).toMatchObject({ ok: false, result: { seed: 5, faults: [] } })
    const wrong = await runLine(PROGRAM, `sim replay ${lab} 5 --faults 99`)
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining('has no such fault') })
  })
})

describe('cli/sim-run', () => {
  it('each seed of a range has a line, and the same each time', async () => {
    const first = await runLine(PROGRAM, 'sim run tcp --seeds 2-3')
    expect(first.code).toBe(0)
    expect(first.stdout).toMatch(/^seed 2: ok, .+\nseed 3: ok, .+\n$/)
    expect((await runLine(PROGRAM, 'sim run tcp --seeds 2-3')).stdout).toBe(first.stdout)
  })

  it('--json: a line for each run, and an envelope that counts at the end', async () => {
    const { stdout } = await runLine(PROGRAM, 'sim run tcp --seeds 2-3 --json')
    const lines = stdout
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line) as object)
    expect(lines).toMatchObject([
      { seed: 2, problems: [] },
      { seed: 3, problems: [] },
      { version: 1, command: 'sim run', ok: true, exitCode: 0, result: { runs: 2, failed: 0 } },
    ])
  })

  it.each([
    ['sim run udp', 'there is no scenario "udp"'],
    ['sim run tcp --seeds x', 'is not a seed'],
    ['sim run tcp --seeds 9-1', 'write: --seeds 1-9'],
  ])('%s: exit code 2', async (line, text) => {
    const messages = await runLine(PROGRAM, line)
    expect(messages.code).toBe(2)
    expect(messages.stderr).toContain(text)
  })
})

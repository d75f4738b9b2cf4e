/** `putnext lab sweep` in namespaces. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { knownLabs } from '../../src/lab/state/lab-directory.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { parseCsv } from '../../src/tools/sweep/csv-rows.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')

const TEXT = `version: 1
name: pnsweep
variables: { time: 1s }
nodes: { a: { kind: linux }, b: { kind: linux } }
links: [{ endpoints: [a, b] }]
events: [at 0s: ping a b every=100ms for=$time]
`

describe.skipIf(reason !== '')(titleWithSkipReason('a sweep in namespaces', reason), () => {
  it('keeps the finished run on Ctrl-C, and removes the lab of the other', async () => {
    const folder = temporaryState()
    onTestFinished(() => folder.remove())
    writeFileSync(join(folder.path, 'lab.yaml'), TEXT)
    const words = 'lab sweep lab.yaml --set time=500ms,10min --seeds 1 -o out --verbose'.split(' ')
    const env = { ...process.env, PUTNEXT_STATE_DIR: `${folder.path}/s` }
    const child = spawn(process.execPath, [CLI, ...words], { cwd: folder.path, env })
    onTestFinished(() => void child.kill())
    let said = ''
    let labs: string[] = []
    child.stderr.on('data', chunk => {
      said += chunk
      if (child.killed || !/1 of 2 runs.*: ping a b/s.test(said)) return
      labs = knownLabs(env.PUTNEXT_STATE_DIR)
      child.kill('SIGINT')
    })
    const [code] = await once(child, 'close')
    expect(code, said).toBe(130)
    const rows = parseCsv('', readFileSync(join(folder.path, 'out/results.csv'), 'utf8'))
    expect(rows).toMatchObject([{ time: '500ms', kind: 'ping', flow: 'a->b' }])
    expect(Number(rows[0]!['answered'])).toBeGreaterThan(0)
    expect(readFileSync(join(folder.path, 'out/ping-meanMs.svg'), 'utf8')).toContain('Incomplete: 1 of 2')
    expect(labs).toEqual([expect.stringMatching(/^sweep-/)])
    expect(knownLabs(env.PUTNEXT_STATE_DIR)).toEqual([])
    expect(run('ip', ['netns']).text).not.toContain(labs[0])
  })
})

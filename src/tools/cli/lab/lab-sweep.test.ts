// @module-tag heavy
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { FEATURES } from '../../../entry/features.ts'
import { readLab } from '../../../entry/lab.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'
import { parseCsv } from '../../sweep/csv-rows.ts'
import { SweepInputs } from '../../sweep/inputs.ts'

const CLI = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url))

const FILES = {
  'lab.yaml': `version: 1
name: swept
mode: sim
variables: { delay: 1ms, mtu: 1500 }
nodes: { a: { modules: [./pass.mjs] }, b: }
links:
  - { endpoints: [a, b], mtu: $mtu, impair: { delay: $delay, jitter: 1ms } }
  - { endpoints: [a, b], impair: { trace: link.trace } }
events: [at 0s: ping a b every=100ms for=1s]
`,
  'pass.mjs': `import { msgdsize, put } from './put.mjs'
const open = () => (process.env.SWEEP_TEST_EXIT === 'open' ? process.exit(1) : {})
const up = (q, mp) => (process.env.SWEEP_TEST_EXIT === 'packet' && msgdsize(mp) > 0 ? process.exit(1) : put(q, mp))
export default { name: 'pass', hiwat: 1024, lowat: 0, open, close() {}, read: { put: up }, write: { put } }
`,
  'put.mjs': `export { msgdsize, putnext as put } from '${new URL('../../../../dist/streams/index.js', import.meta.url)}'\n`,
  'link.trace': '1\n2\n',
  'once.yaml': `version: 1
name: once
mode: sim
variables: { every: 2 }
nodes: { a: { modules: [{ ./once.mjs: { every: $every } }] }, b: }
links: [a -- b]
events: [at 0s: ping a b every=100ms for=1s]
`,
  'once.mjs': `import { definePacketModule } from 'putnext/packet'
import { claim } from './claim.mjs'
export default definePacketModule({
  name: 'once',
  open(options) {
    claim()
    console.log('opening')
    console.log('opened')
    return { every: options.integer('every', 2, 9, 2) }
  },
  up() {},
})
`,
  'claim.mjs': `let isClaimed = false
export function claim() {
  if (isClaimed) throw new Error('opened twice')
  isClaimed = true
}
`,
  'flows.yaml': `version: 1
name: sized
mode: sim
nodes: { a: , b: }
links: [a -- b]
events: [at 0s: flows a b sizes=sizes.txt]
`,
  'sizes.txt': '1000 1\n',
  'queue.yaml': `version: 1
name: counting
mode: sim
variables: { victim: a }
modules: [./queue.mjs]
nodes: { a: , b: , c: }
links: [{ endpoints: [a, b], impair: { rate: 1mbit, queue: first } }, { endpoints: [b, c] }]
events:
  - at 0s: ping a b every=100ms for=2s
  - at 3s: kill c
  - at 4s: kill $victim
`,
  'queue.mjs': `import { defineQueue, PacketFifo } from '${new URL('../../../../dist/queue.js', import.meta.url)}'
let drops = 0
export default defineQueue({
  name: 'first',
  init: () => (drops++, new PacketFifo()),
  enqueue: (queue, packet) => (drops++ < 12 ? queue.drop(packet) : queue.state.push(packet)),
  dequeue: ({ state }) => state.shift(),
})
`,
}

describe('lab sweep', () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-sweep-'))
  const at = (name: string): string => join(folder, name)
  const read = (name: string): string => readFileSync(at(name), 'utf8')
  const sweep = (words: string, output = 'out') =>
    runLine({ commands: COMMANDS, groups: GROUPS }, `lab sweep ${at('lab.yaml')} -o ${at(output)} ${words}`)
  const WORDS = '--set delay=20ms,5ms --seeds 1-2'

  beforeAll(async () => {
    for (const [name, text] of Object.entries(FILES)) writeFileSync(at(name), text)
    const { code, stderr } = await sweep(`${WORDS} --jobs 2`)
    expect(code, stderr).toBe(0)
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  it('writes the figures of each run in order, its record, and a page with the plots', async () => {
    const rows = parseCsv('', read('out/results.csv'))
    expect(rows.map(row => `${row['delay']} ${row['seed']}`)).toEqual(['20ms 1', '20ms 2', '5ms 1', '5ms 2'])
    expect(new Set(rows.map(row => row['meanMs'])).size).toBe(4)
    const { traffic } = await simulateLab(
      FEATURES,
      readLab(at('lab.yaml'), { variables: { delay: '5ms' }, seed: 2 }),
    )
    expect(rows[3]).toMatchObject({ kind: 'ping', flow: 'a->b', meanMs: String(traffic[0]!.meanMs) })
    expect(JSON.parse(read('out/sweep.json'))).toMatchObject({ version: 1, node: process.versions.node })
    expect(read('out/index.html')).toContain(encodeURIComponent(read('out/ping-meanMs.svg')))
  })

  it('resumes after a kill that tore a line, and repeats no finished run', async () => {
    const [table, lines] = [read('out/results.csv'), read('out/runs.jsonl').split('\n')]
    writeFileSync(at('out/runs.jsonl'), `${lines[2]}\n${lines[0]}\n${lines[1]}`)
    expect((await sweep(`${WORDS} --jobs 1`)).stderr).toContain('has 2 of 4 runs already')
    expect(read('out/results.csv')).toBe(table)
    expect(read('out/runs.jsonl').split('\n').sort()).toEqual(lines.sort())
  })

  it.each([
    ['lab.yaml', '# edited', 'lab.yaml has changed'],
    ['put.mjs', '// edited', 'put.mjs has changed'],
    ['link.trace', '3\n', 'a trace or another file'],
  ])('refuses to go on after %s has changed', async (name, more, message) => {
    const before = read(name)
    writeFileSync(at(name), before + more)
    const output = await sweep(WORDS).finally(() => writeFileSync(at(name), before))
    expect(output).toMatchObject({ code: 2, stderr: expect.stringContaining(message) })
  })

  it('refuses other seeds, and the results of another version', async () => {
    expect((await sweep('--set delay=20ms,5ms --seeds 2-3')).stderr).toContain('--seeds has changed')
    writeFileSync(at('out/sweep.json'), read('out/sweep.json').replace('"putnext": "', '"putnext": "1'))
    expect((await sweep(WORDS)).stderr).toContain('the version of Putnext has changed')
  })

  it('notices a module that changes between two runs', () => {
    const inputs = new SweepInputs(FEATURES, at('lab.yaml'), {})
    inputs.labOf({})
    inputs.checkFiles()
    writeFileSync(at('put.mjs'), `${FILES['put.mjs']}\n`)
    expect(() => inputs.checkFiles()).toThrow('put.mjs has changed during the sweep')
  })

  it('lists a table of sizes among its files, and names it after a change', async () => {
    const line = `lab sweep ${at('flows.yaml')} -o ${at('flows')} --seeds 1 --jobs 1`
    const run = () => runLine({ commands: COMMANDS, groups: GROUPS }, line)
    expect((await run()).code).toBe(0)
    const inputs = new SweepInputs(FEATURES, at('flows.yaml'), {})
    inputs.labOf({})
    expect(inputs.hasScripts).toBe(false)

    writeFileSync(at('sizes.txt'), '2000 1\n')
    expect(await run()).toMatchObject({ code: 2, stderr: expect.stringContaining('sizes.txt has changed') })
    expect(() => inputs.checkFiles()).toThrow('sizes.txt has changed during the sweep')
    expect(Object.keys(JSON.parse(read('flows/sweep.json')).files)).toEqual(['flows.yaml', 'sizes.txt'])
  })

  it('runs nothing if the last combination is wrong', async () => {
    const output = await sweep('--set mtu=1500,3', 'wrong')
    expect(output).toMatchObject({ code: 78, stderr: expect.stringContaining('with mtu=3: ') })
    expect(existsSync(at('wrong'))).toBe(false)
  })

  it('gives each run the result of "lab up", and fails one whose event cannot be played', async () => {
    const line = `lab sweep ${at('queue.yaml')} -o ${at('queue')} --set victim=a,b,c --seeds 1 --jobs 1`
    expect((await runLine({ commands: COMMANDS, groups: GROUPS }, line)).code).toBe(3)
    const [first, second, third] = parseCsv('', read('queue/results.csv'))
    const up = `lab up ${at('queue.yaml')} --set victim=b --seed 1 --json`
    const [alone] = JSON.parse(
      execFileSync(process.execPath, [CLI, ...up.split(' ')], { stdio: 'pipe' }).toString(),
    ).result.traffic
    expect(alone.answered).toBeLessThan(alone.sent)
    expect([first!['answered'], second!['answered']].map(Number)).toEqual([alone.answered, alone.answered])
    const failed = expect.stringMatching(/^at 4000ms: kill c: 1 event skipped/)
    expect(third).toEqual({ victim: 'c', seed: '1', verdict: expect.stringMatching(/^skipped: /), failed })
  })

  function sweepOnce(values: string) {
    const line = `lab sweep ${at('once.yaml')} -o ${at(values)} --set every=${values} --seeds 1 --jobs 1 --json`
    return spawnSync(process.execPath, [CLI, ...line.split(' ')], { encoding: 'utf8' })
  }

  it('checks each combination with fresh modules, whose output stays out of the JSON', () => {
    const { status, stdout, stderr } = sweepOnce('2,3,4')
    expect(status, stderr).toBe(0)
    expect(JSON.parse(stdout).result).toMatchObject({ finished: 3, failed: 0 })
    expect(stderr.match(/opening|opened/g)).toHaveLength(12)
  })

  it('reports an option that a module refuses as a mistake in the configuration, and runs nothing', () => {
    const { status, stdout } = sweepOnce('2,10')
    const message = expect.stringMatching(/^with every=10: node a: .*every/)
    expect([status, JSON.parse(stdout).error]).toMatchObject([78, { code: 'ERR_BAD_CONFIG', message }])
    expect(existsSync(at('2,10'))).toBe(false)
  })

  it('runs nothing if a module ends the check', async () => {
    process.env['SWEEP_TEST_EXIT'] = 'open'
    const output = await sweep('', 'ended').finally(() => delete process.env['SWEEP_TEST_EXIT'])
    expect(output).toMatchObject({ code: 1, stderr: expect.stringContaining('check ended without a result') })
  })

  it('refuses modules in mode inproc', async () => {
    expect((await sweep('--mode inproc', 'inproc')).stderr).toContain('would pass from run to run')
  })

  it('reports a run that ends its thread as failed, and goes on', async () => {
    process.env['SWEEP_TEST_EXIT'] = 'packet'
    const output = await sweep('--seeds 1-2 --jobs 1', 'failed').finally(
      () => delete process.env['SWEEP_TEST_EXIT'],
    )
    expect(output.code).toBe(3)
    const failed = 'the simulation ended without a result'
    expect(read('failed/results.csv')).toBe(`seed,kind,flow,verdict,failed\n1,,,,${failed}\n2,,,,${failed}\n`)
    expect(read('failed/index.html')).toContain('2 of 2 runs failed')
  })
})

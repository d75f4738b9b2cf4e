// @module-tag heavy
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { readLab } from '../../entry/lab.ts'
import { SimRunner } from './sim-runner.ts'

const LAB = `version: 1
name: kept
mode: sim
modules: [./control.ts]
nodes: { a: {}, b: {} }
links: [{ endpoints: [a, b], impair: { delay: 10ms, rate: 10mbit, loss: 5% } }]
events: [at 0s: iperf a b for=500ms congestion=counted]
`

/** The window depends on `count`, which is 1 unless state of another run is left. */
const controlWith = (code: string): string => `import { defineCongestionControl } from 'putnext/congestion'
${code}
export default defineCongestionControl({
  name: 'counted',
  init: () => ({}),
  grow(flow: { cwnd: number; mss: number }) { flow.cwnd = flow.mss * (1 + 3 * count) },
  ssthresh: (_flow, flightBytes) => flightBytes / 2,
})
`

const FILES: Record<string, string> = {
  'state.mjs': 'export default { runs: 0 }',
  'state.ts': 'export default { runs: 0 as number }',
  'state.cjs': "module.exports = require('./inner.cjs')",
  'inner.cjs': 'exports.runs = 0',
  'state.json': '{ "runs": 0 }',
  'json.cjs': "module.exports = require('./state.json')",
  'esm.cjs': "module.exports = require('./state.mjs').default",
  'sloppy.cjs': "runs = typeof runs === 'number' ? runs + 1 : 1; module.exports = runs",
  'table.txt': '1',
  'node_modules/modern/package.json': '{ "type": "module", "main": "index.js" }',
  'node_modules/modern/index.js': 'export default { runs: 0 }',
  'node_modules/classic/package.json': '{}',
  'node_modules/classic/index.js': 'exports.runs = 0',
}

/** A module on the link, which runs `code` for each packet that goes down. */
const moduleWith = (code: string): string => `import { allocb, freeb, putnext } from 'putnext/streams'
const count = 1
let first = null
export const probe = {
  name: 'probe', hiwat: 65_536, lowat: 16_384, open() {}, close() {},
  read: { put: putnext },
  write: { put(q, mp) { ${code}; putnext(q, mp) } },
}`

const countIn = (place: string): string => `const count = (${place}.runs = Number(${place}.runs ?? 0) + 1)`
const imported = (from: string): string => `import state from ${from}\n${countIn('state')}`

const RESET = {
  'its own variables': `const state = {}\n${countIn('state')}`,
  'an ES module': imported("'./state.mjs'"),
  'CommonJS files': imported("'./state.cjs'"),
  'imported JSON': imported("'./state.json' with { type: 'json' }"),
  'required JSON': imported("'./json.cjs'"),
  'a package of ES modules': imported("'modern'"),
  'a package in CommonJS': imported("'classic'"),
  'a file and a variable that it reads': `import { readFileSync } from 'node:fs'
const count = Number(process.env.SWEEP_TEST_COUNT ?? readFileSync(new URL('table.txt', import.meta.url)))`,
  'a dynamic import': `const { default: state } = await import('./state.mjs')\n${countIn('state')}`,
  'a TypeScript file': imported("'./state.ts'"),
  'a mark on a message': moduleWith(
    'mp.seenBy ??= probe; if (mp.seenBy !== probe) throw new Error("old mark")',
  ),
  'bytes that it reads before it writes them':
    moduleWith(`const block = allocb(q.stream.runtime.arena, 60_000)
    const at = block.rptr + 59_000
    if (first === null) first = block.bytes[at]
    if (first === 77) throw new Error('old bytes')
    block.bytes[at] = 77
    freeb(block)`),
}

const NOT_RESET = {
  globalThis: countIn('globalThis'),
  'an undeclared variable': "import count from './sloppy.cjs'",
  'process.env': countIn('process.env'),
  'a prototype': countIn('Array.prototype'),
  'a global class': countIn('TextEncoder.prototype'),
  'a module of Node': imported("'node:path'"),
  'a setter of Node': "import events from 'node:events'\nconst count = ++events.defaultMaxListeners - 10",
  'an export of Putnext': countIn('defineCongestionControl'),
  'a required ES module': imported("'./esm.cjs'"),
  'a file that is both imported and required': `import './json.cjs'\n${RESET['imported JSON']}`,
  'a timer': 'setInterval(() => {}, 1_000).unref()\nconst count = 1',
  'a listener': "const count = process.on('left', () => {}).listenerCount('left')",
  "a neighbour's declaration": moduleWith('q.next.info.seen = true'),
  'a destructured neighbour': moduleWith('const { next } = q; next.service.seen = true'),
  "the stream's driver": moduleWith('q.stream.driver.seen = true'),
  'a registered module': moduleWith(
    "const { registry } = q.stream.runtime; registry.find('impair').seen = true",
  ),
}

describe('the thread of a sweep', () => {
  const root = mkdtempSync(join(tmpdir(), 'putnext-thread-'))
  afterAll(() => rmSync(root, { recursive: true }))

  function labWith(code: string): string {
    const folder = mkdtempSync(join(root, 'lab-'))
    const lab = code.includes('const probe') ? LAB.replace('impair:', 'modules: [probe], impair:') : LAB
    for (const [name, text] of Object.entries({
      ...FILES,
      'lab.yaml': lab,
      'control.ts': controlWith(code),
    })) {
      mkdirSync(dirname(join(folder, name)), { recursive: true })
      writeFileSync(join(folder, name), text)
    }
    return join(folder, 'lab.yaml')
  }

  /** Runs each lab with the next seed. */
  async function runAll(files: readonly string[], firstSeed = 1) {
    const runner = new SimRunner(files[0]!)
    const runs = []
    let threads = 0
    const count = (): void => void threads++
    process.on('worker', count)
    try {
      for (const [i, file] of files.entries()) {
        const lab = { ...readLab(file), seed: firstSeed + i }
        const { iperf, links, trace } = await runner.run(lab, new AbortController().signal)
        runs.push({ iperf, links, trace, inputs: runner.takeInputs().sort() })
      }
    } finally {
      process.off('worker', count)
      await runner.close()
    }
    return { runs, threads }
  }

  it.each(Object.entries(RESET))('is kept, with the results and inputs of a new one: %s', async (_, code) => {
    const file = labWith(code)
    const [kept, fresh] = [await runAll([file, file, file]), await runAll([file], 3)]
    expect(kept.runs[2]).toEqual(fresh.runs[0])
    expect(kept.threads).toBe(1)
  })

  it.each(Object.entries(NOT_RESET))('is replaced after a run that leaves state: %s', async (_, code) => {
    const file = labWith(code)
    expect((await runAll([file, file])).threads).toBe(2)
  })

  it('starts a run again in a new thread if it could see state of an earlier one', async () => {
    const first = labWith(RESET['an ES module'])
    const second = labWith(imported(JSON.stringify(join(dirname(first), 'esm.cjs'))))
    const [kept, fresh] = [await runAll([first, second]), await runAll([second], 2)]
    expect(kept.runs[1]!.iperf).toEqual(fresh.runs[0]!.iperf)
    expect(kept.threads).toBe(2)
  })

  it('loads a file that was edited between two runs', async () => {
    const file = labWith('const count = 1')
    const runner = new SimRunner(file)
    const run = async () =>
      (await runner.run({ ...readLab(file), seed: 3 }, new AbortController().signal)).iperf
    try {
      const before = await run()
      writeFileSync(join(dirname(file), 'control.ts'), controlWith('const count = 2'))
      const after = await run()
      expect(after).not.toEqual(before)
      expect(after).toEqual((await runAll([file], 3)).runs[0]!.iperf)
    } finally {
      await runner.close()
    }
  })

  it('is replaced when the old modules hold much memory', async () => {
    const file = labWith('export const table = new Uint8Array(200 * 2 ** 20)\nconst count = 1')
    expect((await runAll([file, file, file, file])).threads).toBe(2)
  })
})

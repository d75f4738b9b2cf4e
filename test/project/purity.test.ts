import { existsSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import {
  checkPurity,
  EXCEPTIONS,
  PURE_FOLDERS,
  SIMULATIONS,
} from '../../scripts/project/check/check-purity.mjs'
import { ROOT, Tree } from './tree.ts'

describe('check-purity', () => {
  it('passes the tree as it is, and looks at all of it', () => {
    const { files, problems } = checkPurity(ROOT)
    expect(problems).toEqual([])
    expect(files).toBeGreaterThan(700)
    const named = [...PURE_FOLDERS.map(folder => `src/${folder}`), ...SIMULATIONS]
    expect(named.filter(path => !existsSync(ROOT + path))).toEqual([])
  })

  it('gives a reason for each exception', () => {
    for (const { reason } of EXCEPTIONS) expect(reason.length).toBeGreaterThan(20)
  })

  it.each([
    'const now = Date.now()',
    'const d = new Date()',
    'performance.now()',
    'process.hrtime()',
    "process['env']",
    'setTimeout(f, 1)',
    'const later = setImmediate',
    'queueMicrotask(f)',
    'Math.random()',
    'Math\n  .random()',
    'crypto.getRandomValues(bytes)',
    'globalThis.x',
    'console.log(1)',
    'const text = `at ${Date.now()}`',
    'AbortSignal.timeout(1)',
    'x ** 0.5',
    'Math.exp(x)',
    'new Intl.NumberFormat()',
    'a.localeCompare(b)',
    'new WeakRef(x)',
    'new FinalizationRegistry(f)',
    'new ReadableStream()',
  ])('refuses %j in a core', source => {
    using tree = new Tree({ 'src/stack/inet/ip/core.ts': `export {}\n${source}\n` })
    const { problems } = checkPurity(tree.root, [])
    expect(problems).toHaveLength(1)
    expect(problems[0]).toMatch(/^src\/stack\/inet\/ip\/core\.ts:2: a core uses /)
  })

  it.each([
    '// Date.now() would be the wall clock',
    "const text = 'Math.random()'",
    'this.process(message)',
    'clock.performance.now',
    'interface Timers { setTimeout: number }',
    'const updateDate = 1',
    'const most = 2 ** bits - 1',
    'function process(x: number) { return x }',
  ])('allows %j', source => {
    using tree = new Tree({ 'src/stack/streams/core.ts': source })
    expect(checkPurity(tree.root, []).problems).toEqual([])
  })

  it('leaves tests alone, but not the adapters of the distributed cores', () => {
    const source = 'Date.now()'
    using tree = new Tree({
      'src/stack/inet/a.test.ts': source,
      'src/stack/checks/testing/a.ts': source,
      'src/distributed/store/raft/node.ts': source,
      'src/stack/host/a.ts': source,
      'src/distributed/store/raft/core.ts': source,
    })
    expect(checkPurity(tree.root, []).problems).toEqual([
      'src/distributed/store/raft/core.ts:1: a core uses Date',
      'src/distributed/store/raft/node.ts:1: a core uses Date',
    ])
  })

  it('looks at all that a simulation loads, but not at what is loaded when it is wanted, nor at types', () => {
    const source = 'Date.now()'
    using tree = new Tree({
      'src/lab/sim/world.ts': `import { a } from '../../node/a.ts'\nimport type { B } from '../../node/b.ts'\nawait import('../../node/c.ts')`,
      'src/node/a.ts': `export * from './deep.ts'`,
      'src/node/deep.ts': source,
      'src/node/b.ts': source,
      'src/node/c.ts': source,
    })
    expect(checkPurity(tree.root, []).problems).toEqual(['src/node/deep.ts:1: a core uses Date'])
  })

  it('knows exceptions, and tells when one is no longer needed', () => {
    using tree = new Tree({ 'src/stack/base/a.ts': 'process.env' })
    const used = { path: 'src/stack/base/a.ts', name: 'process' }
    expect(checkPurity(tree.root, [used]).problems).toEqual([])
    const { problems } = checkPurity(tree.root, [used, { path: 'src/stack/base/a.ts', name: 'Date' }])
    expect(problems).toEqual([expect.stringContaining('no longer uses Date')])
  })
})

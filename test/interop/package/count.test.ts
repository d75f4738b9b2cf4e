/** scripts/count. */
import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { compare, count, steadyCount } from '../../../scripts/project/count/count.mjs'
import { WORK } from '../../../scripts/project/count/work.mjs'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const noDevices = missing('shim', 'namespaces', 'tun')
const absent = ['valgrind', 'cc'].find(name => findProgram([name]) === null)
const noCounts = noDevices || (absent === undefined ? '' : `no ${absent}`)

describe('scripts/count', () => {
  it.each([
    [1_029, 2, false],
    [1_031, 2, true],
    [900, 2.1, true],
  ])('judges %d instructions and %d calls against 1,000 and 2', (instructions, systemCalls, isSlower) => {
    const before = { instructions: 1_000, systemCalls: 2 }
    expect(compare('segment', before, { instructions, systemCalls })).toMatchObject({ isSlower })
  })

  it('takes no notice of a stray system call', () => {
    const counts = (systemCalls: number) => ({ instructions: 200, systemCalls })
    expect(compare('module', counts(0), counts(0.0001)).isSlower).toBe(false)
  })

  it('uses no count in which V8 has deoptimized, and gives up after three', () => {
    const clone = { root: PACKAGE_ROOT, node: process.execPath, env: {} }
    const steadyFrom = (warmUps: number) => () =>
      steadyCount(clone, 'segment', 'here', (_putnext, _work, _share, more = 0) => ({
        instructions: 1_000 - more,
        systemCalls: 1,
        deoptimized: more < warmUps ? ['find'] : [],
      }))
    expect(steadyFrom(2)()).toEqual({ instructions: 998, systemCalls: 1 })
    expect(steadyFrom(3)).toThrow('3 counts of the segment of here were void')
  })

  it.each([['--only', 'nothing'], ['--fast'], ['a', 'b', 'c']])('refuses %s %s', (...args) => {
    const { status, stderr } = spawnSync(`${PACKAGE_ROOT}scripts/count`, args, { encoding: 'utf8' })
    expect([status, stderr]).toEqual([2, expect.stringContaining('scripts/count --help')])
  })
})

describe.skipIf(noDevices !== '')(titleWithSkipReason('scripts/count: the work', noDevices), () => {
  it.each(Object.keys(WORK))('%s comes to its end', name => {
    const program = `
      import { WORK } from './scripts/project/count/work.mjs'
      const run = await WORK['${name}'].prepare(entry => import('putnext' + entry.slice(1)))
      await run(64)
      console.log('done')
      process.exit()`
    const args = ['--net', process.execPath, '--input-type=module', '--eval', program]
    const { stdout, stderr } = spawnSync('unshare', args, {
      cwd: PACKAGE_ROOT,
      encoding: 'utf8',
      timeout: 200_000,
    })
    expect(stdout, stderr).toBe('done\n')
  })
})

describe.skipIf(noCounts !== '')(titleWithSkipReason('scripts/count: callgrind', noCounts), () => {
  it('sees a datagram written to one device and read from the other', () => {
    const clone = { root: PACKAGE_ROOT, node: process.execPath, env: process.env }
    const { instructions, systemCalls } = count(clone, 'datagram', 0.02)
    expect(instructions).toBeGreaterThan(5_000)
    // With io_uring, a batch of up to 64 shares its write and its read.
    expect(systemCalls).toBeGreaterThanOrEqual(2 / 64)
    expect(systemCalls).toBeLessThan(4)
  })
})

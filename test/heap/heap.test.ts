// @module-tag heavy
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type OutputOptions } from 'rolldown'
import { describe, expect, it } from 'vitest'
import type { Allocation } from './allocation.ts'
import type { SegmentCalls } from './calls.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** The programs that this run has bundled. */
const bundled = new Set<string>()

/**
 * The test runner's own transformation allocates for each access to an import, so each program is bundled, as dist/ is,
 * and run by plain Node.
 * @param line - the name of a program in this folder, and its arguments
 * @returns the JSON that it prints
 */
async function run<Result>(line: string, output: OutputOptions = {}): Promise<Result> {
  const [program, ...words] = line.split(' ') as [string, ...string[]]
  const dir = join(ROOT, 'build/heap', program)
  if (!bundled.has(program)) {
    rmSync(dir, { recursive: true, force: true })
    await build({
      input: join(ROOT, `test/heap/${program}.ts`),
      platform: 'node',
      transform: { target: 'es2023' },
      output: { dir, ...output },
    })
    bundled.add(program)
  }
  const main = join(dir, output.preserveModules ? 'test/heap' : '', `${program}.js`)
  // V8's coverage, with which calls.ts counts, is coarser for cached code.
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' }
  const args = ['--single-threaded', main, ...words]
  return JSON.parse(execFileSync(process.execPath, args, { cwd: ROOT, env }).toString())
}

describe('heap', () => {
  it.each([
    'modules',
    'modules checked',
    'fragments',
    'ether',
    'udp',
    'udp watched',
    'echo',
    'filter',
    'tcp',
    'tcp bbr',
  ])('10^6 packets (%s) allocate nothing, and no collection runs', async line => {
    const { bytesPerRun, collections, kept } = await run<Allocation>(line)
    // The smallest object for each packet would be 16 bytes; what is left is compiled code.
    expect(bytesPerRun).toBeLessThan(2)
    expect(collections).toBe(0)
    expect(kept).toBeLessThan(512 * 1024)
  })

  it.each([
    ["a user's tunnel", 'tunnel'],
    ["a user's tunnel that sends batches", 'tunnel batched'],
    ['cutting GSO packets at losses', 'gso loss'],
    ['cutting GSO packets for jitter', 'gso jitter'],
    ['FQ-CoDel with pieces of GSO packets', 'gso fair'],
    ['joining TCP segments', 'gso join'],
  ])('%s allocates nothing', async (_, line) => {
    const { bytesPerRun, collections } = await run<Allocation>(line)
    expect(bytesPerRun).toBeLessThan(2)
    expect(collections).toBe(0)
  })

  it('the example NAT allocates nothing, whatever the form of its packets', () => {
    const args = ['--single-threaded', 'scripts/measure/time-nat.mjs', '--heap']
    const output = execFileSync(process.execPath, args, { cwd: ROOT })
    const { bytesPerRun, collections } = JSON.parse(output.toString()) as Allocation
    expect(bytesPerRun).toBeLessThan(2)
    expect(collections).toBe(0)
  })

  it('a byte between a device and a socket takes no more function calls than it did', async () => {
    // The program tells the stack's functions from its own by their files.
    const { received, written } = await run<SegmentCalls>('calls', { preserveModules: true })
    // "node build/heap/calls/test/heap/calls.js list" names the functions. Lower the limits when the counts fall.
    expect(received).toBeLessThanOrEqual(265)
    expect(written).toBeLessThanOrEqual(255)
    // Fewer would mean that the count is wrong.
    expect(Math.min(received, written)).toBeGreaterThan(100)
  })

  it('10^6 fragments that are put together leave nothing behind', async () => {
    expect((await run<Allocation>('fragments join')).kept).toBeLessThan(512 * 1024)
  })

  it('100,000 idle connections: at most 600 bytes for each end, no record, no buffer, no entry in the wheel', async () => {
    const { idle, ...rest } = await run<Record<string, number>>('connections')
    // They take about 480.
    expect(idle).toBeLessThanOrEqual(600)
    // Less would mean that the measure is wrong: a control block alone has 52 words.
    expect(idle).toBeGreaterThan(400)
    expect(rest).toEqual({
      established: 220_000,
      records: 0,
      blocksInUse: 0,
      memoryUsed: 0,
      inWheel: 0,
      timeWait: 20_000,
      bytesIn: 110_000 * 64,
    })
  })

  it('100,000 idle connections with their streams open: at most 1,150 bytes for each in all, no block held', async () => {
    const { bytesEach, ...rest } = await run<{ bytesEach: number }>('streams')
    // They take about 920. The bound catches a new buffer or table, and leaves room for new fields.
    expect(bytesEach).toBeLessThanOrEqual(1_150)
    // Less would mean that the measure is wrong: a stream, its endpoint and a control block alone are more.
    expect(bytesEach).toBeGreaterThan(600)
    expect(rest).toEqual({ blocksInUse: 0, states: { ESTABLISHED: 104_000 } })
  })
})

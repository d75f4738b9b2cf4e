/** The tuning of a process for chunks, on the real V8. Each version of Node needs other flags. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { WITH_TYPESCRIPT } from '../../scripts/project/test/worker-options.mjs'

const MEMORY = new URL('../../src/stack/socket/net/memory.ts', import.meta.url)
const MEGABYTES = 2_048

/** It never yields, and V8 has no threads, so the counts do not depend on the machine's load. */
const PROGRAM = `
  import { GCProfiler } from 'node:v8'
  import { countChunk } from '${MEMORY}'
  const move = megabytes => {
    for (let i = 0; i < 8 * megabytes; i++) countChunk(Buffer.allocUnsafeSlow(128 * 1024).length)
  }
  move(256)
  const profiler = new GCProfiler()
  profiler.start()
  move(${MEGABYTES})
  const { statistics } = profiler.stop()
  const full = statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length
  const held = Math.max(...statistics.map(({ beforeGC }) => beforeGC.heapStatistics.externalMemory))
  console.log(JSON.stringify({ full, heldMegabytes: held / 2 ** 20 }))
`

it('chunks are freed soon, and without a full collection for each 64 MiB', () => {
  const options = [...WITH_TYPESCRIPT, '--single-threaded', '--input-type=module', '--eval', PROGRAM]
  const { full, heldMegabytes } = JSON.parse(execFileSync(process.execPath, options, { encoding: 'utf8' }))
  expect(full).toBeLessThan(MEGABYTES / 64 / 4)
  expect(heldMegabytes).toBeLessThan(256)
})

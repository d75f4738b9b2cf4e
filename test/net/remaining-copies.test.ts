/** Holds the guide's table "Copies that remain" against the profiler. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { CopyProfiler, profilerProblem } from '../../src/tools/copies/profiler.ts'
import { CERTIFICATE, KEY } from './certificate.ts'

const MIB = 1024 * 1024
/** Copies per byte that the ends of writes and V8's own work may add to a rounded total. */
const TOLERANCE = 0.4
/** The copy that Node's HTTP parser adds on all sockets. The guide names it below the table. */
const PARSER_COPIES = 1

interface TableTotal {
  readonly layer: string
  readonly isOnStack: boolean
  readonly total: number
  /** Sum of the rows above the total. */
  readonly sum: number
}

function* readTotals(isOnStack: boolean): Generator<TableTotal> {
  const guide = readFileSync(new URL('../../docs/guides/copy-avoidance.md', import.meta.url), 'utf8')
  const section = guide.split('\n## ').find(text => text.startsWith('Copies that remain'))!
  let [layer, sum] = ['', 0]
  for (const row of section.match(/^\|.*/gm)!.slice(2)) {
    const [, name, copy, , ours, kernel] = row.split('|').map(cell => cell.replace(/[`*]/g, '').trim())
    const count = isOnStack ? ours : kernel
    if (name) [layer, sum] = [name, 0]
    if (copy !== 'total') sum += Number(count)
    else if (count) yield { layer, isOnStack, total: Number(count), sum }
  }
}

const totals = [...readTotals(true), ...readTotals(false)]

it('has totals that are the sums of their rows', () => {
  expect(totals).toHaveLength(11)
  expect(totals.filter(({ total, sum }) => total !== sum)).toEqual([])
})

const reason = profilerProblem() ?? ''
describe.skipIf(reason !== '')(titleWithSkipReason('the copies that remain', reason), () => {
  let directory: string
  let profiler: CopyProfiler
  let program: ChildProcess
  let exited: Promise<unknown>

  const answer = (): Promise<unknown> => Promise.race([once(program, 'message'), exited])

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-copies-'))
    profiler = new CopyProfiler({ shortestBytes: 1_024 })
    const settings = JSON.stringify({ directory, key: KEY, cert: CERTIFICATE })
    program = fork(new URL('remaining-copies-program.mjs', import.meta.url), [settings], {
      env: profiler.environment(process.env),
      execArgv: [],
    })
    exited = once(program, 'exit')
    expect(await answer()).toEqual([0, undefined])
  })

  afterAll(async () => {
    program.kill('SIGKILL')
    await exited
    profiler.close()
    rmSync(directory, { recursive: true })
  })

  it.each(totals)('$layer, on the stack: $isOnStack', async ({ layer, isOnStack, total }) => {
    // The store gets too little data for a snapshot.
    const bytes = (layer.startsWith('store') ? 8 : 32) * MIB
    // The first use loads code.
    program.send({ layer, isOnStack, bytes: MIB })
    await answer()
    const before = profiler.read().copiedBytes
    program.send({ layer, isOnStack, bytes })
    expect(await answer()).toEqual([bytes, undefined])
    const copies = (profiler.read().copiedBytes - before) / bytes
    expect(copies).toBeGreaterThan(total - 0.05)
    expect(copies).toBeLessThan(total + TOLERANCE + (layer === 'HTTP upload' ? PARSER_COPIES : 0))
  })
})

/** A burst of datagrams from a program in another process: each one reaches the node, or is counted as dropped. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import type { InetStack } from '../../../src/stack/inet/stack.ts'
import { holdq, releaseq } from '../../../src/stack/streams/queue.ts'
import { Pair } from '../../ipc/programs.ts'
import { HANG_MS, until } from '../../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const PRELOAD = here('../../../dist/ipc/program/preload.js')
const reason = [missing('shim'), existsSync(PRELOAD) ? '' : 'dist is not built'].filter(Boolean).join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('a burst of datagrams', reason), () => {
  let pair: Pair
  beforeEach(async () => {
    pair = await Pair.start()
  })
  afterEach(async () => {
    await pair.finish()
  })

  const udp = () => (pair.near.network as { stack?: InetStack }).stack!.cores!.udp
  const counters = () => udp().counters

  /** Runs a program, unchanged unless it attaches itself. @returns what it printed, once the node has seen it go */
  async function run(file: string, words: readonly unknown[], attaches = false): Promise<unknown> {
    const program = [here(`handles/${file}`), ...words.map(String)]
    const before = udp().endpoints.size
    const { stdout, stderr } = await promisify(execFile)(
      process.execPath,
      attaches ? [...program, pair.path] : ['--require', PRELOAD, ...program],
      { env: { ...process.env, PUTNEXT_PORT: pair.path }, timeout: HANG_MS, killSignal: 'SIGKILL' },
    )
    expect(stderr).toBe('')
    await until(() => udp().endpoints.size === before, 'the socket to close')
    return JSON.parse(stdout)
  }

  it.each([
    ['awaited', 'close', 3_000, 1_200],
    ['awaited', 'exit', 3_000, 1_200],
    ['together', 'close', 20, 60_000],
    ['together', 'exit', 3_000, 1_200],
    ['unchecked', 'close', 3_000, 1_200],
    ['unchecked', 'rebind', 3_000, 1_200],
    ['unchecked', 'exit', 20_000, 1_200],
  ])('putnext run, %s, then %s: the node sends all %i of %i bytes', async (how, end, count, bytes) => {
    const results = await run('burst.mjs', [how, end, count, bytes])
    expect(results).toEqual(how === 'unchecked' ? {} : { [bytes]: count })
    expect(counters()['datagrams-out']).toBe(count)
  })

  it.each(['close', 'exit'])('attach, awaited, then %s: the node sends them all', async end => {
    expect(await run('burst.mjs', ['awaited', end, 300, 60_000], true)).toEqual({ 60000: 300 })
    expect(counters()['datagrams-out']).toBe(300)
  })

  it('what waits for a full link when the program exits is sent', async () => {
    const ip = udp().lower!.next!.forward
    holdq(ip)
    expect(await run('burst.mjs', ['unchecked', 'exit', 7, 60_000])).toEqual({})
    releaseq(ip)
    expect(counters()['datagrams-out']).toBe(7)
  })

  it('attach, without callbacks: the verdict has those that the node did not send', async () => {
    await run('burst.mjs', ['unchecked', 'close', 3_000, 1_200], true)
    const count = pair.near.verdict().deviations[0]!.count
    expect(counters()['datagrams-out'] + count).toBe(3_000)
  })

  it('putnext run: what a busy program has no room for is counted', async () => {
    const received = (await run('busy-reader.mjs', [1_000])) as number
    expect(received).toBeLessThan(1_000)
    expect(counters()['receive-full']).toBe(1_000 - received)
  })
})

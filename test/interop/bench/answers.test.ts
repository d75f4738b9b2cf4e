import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { type BenchStack, openStack } from '../../../src/tools/bench/end/stack.ts'
import { FAR, outputIn } from '../../../src/tools/bench/harness/peers.ts'
import { BenchSite } from '../../../src/tools/bench/harness/site.ts'
import { serveCalls } from '../../../src/tools/bench/http/calls.ts'

const CLIENT = fileURLToPath(new URL('answers-client.mjs', import.meta.url))
const isCompiled = existsSync(new URL('../../../dist/bench/calls.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (isCompiled ? '' : 'dist is not built')
const CALLS = 200
/** Allowance for opening and closing, and for acknowledgments whose delay runs out on a busy machine. */
const SPARE = 150

let site: BenchSite | null = null
let stack: BenchStack | null = null
afterEach(() => {
  stack?.close()
  site?.close()
})

describe.skipIf(reason !== '')(
  titleWithSkipReason("the answers of Node's servers over a device", reason),
  () => {
    it.each(['http1', 'http2', 'grpc'] as const)('%s: one segment acknowledges and answers', async kind => {
      site = new BenchSite()
      const place = site.namespace('answers')
      stack = await openStack({ namespace: place.namespace })
      await serveCalls(kind, stack, FAR)
      await outputIn(place, process.execPath, [CLIENT, kind, FAR, String(CALLS)], 60_000, undefined)
      const { counters } = stack.tun!
      expect(counters['tx-packets']).toBeGreaterThanOrEqual(CALLS)
      expect(counters['tx-packets']).toBeLessThan(CALLS + SPARE)
      // No exchange is in vain: the node never polls the device while the server has work left.
      expect(counters.exchanges).toBeLessThan(counters['rx-packets'] + counters['tx-packets'] + SPARE)
    })
  },
)

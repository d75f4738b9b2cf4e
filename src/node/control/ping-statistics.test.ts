import { expect, it } from 'vitest'
import type { EchoRequest, EchoResult } from '../network/network.ts'
import { pingSeries } from './ping-statistics.ts'

it('waits at the end of a series for the last of its late replies', async () => {
  let earlier: EchoRequest | undefined
  const ping = async (request: EchoRequest): Promise<EchoResult> => {
    earlier?.onLate?.(30_000)
    earlier = request
    if (request.sequence === 3) setImmediate(() => request.onLate!(31_000))
    return { kind: 'timeout', sequence: request.sequence }
  }
  const lines: unknown[] = []
  const request = { address: '10.0.0.1', count: 3, bytes: 56, timeoutMs: 1_000, intervalMs: 0 }
  await pingSeries({ ping }, request, new AbortController().signal, line => lines.push(line))
  expect(lines.at(-1)).toMatchObject({ sent: 3, received: 0, late: { count: 3, max: 31_000 } })
})

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { RpcCallLine } from '../../../node/control/rpc-messages.ts'
import { type CommandHost, Output } from '../../../tools/cli/output.ts'
import type { RpcCallsRequest } from '../rpc-calls.ts'
import { reportingWaits } from './rpc-target.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const REQUEST: RpcCallsRequest = {
  address: '10.0.0.1',
  transport: 'tcp',
  program: 100_003,
  version: 3,
  procedure: 0,
  args: '',
  count: 2,
  intervalMs: 5_000,
  timeoutMs: 10_000,
}
const ANSWER: RpcCallLine = {
  kind: 'answer',
  sequence: 1,
  from: '10.0.0.1:2049',
  milliseconds: 1,
  result: '',
}

/** Calls whose answers the test gives, and what a terminal shows meanwhile. */
function calls(request: RpcCallsRequest) {
  let shown = ''
  const stderr = { isTTY: true, write: (chunk: string) => (shown += chunk) !== '' }
  const host = { stdin: null, stdout: stderr, stderr, env: { TERM: 'xterm' } } as unknown as CommandHost
  const out = new Output(host, { json: false, quiet: false, verbose: false, noColor: true })
  let answer: (line: RpcCallLine) => void = () => {}
  let end: () => void = () => {}
  const make = reportingWaits((_request, tell) => {
    answer = tell
    return new Promise<void>(resolve => {
      end = resolve
    })
  }, out)
  const told: RpcCallLine[] = []
  const made = make(request, line => void told.push(line))
  const messages = () => shown.split('\r\x1b[K').slice(1)
  return { messages, told, made, answer: () => answer(ANSWER), end: () => end() }
}

describe('cli/rpc: what it waits for', () => {
  it('is said after a second, and gone with the answer', async () => {
    const { messages, told, made, answer, end } = calls({ ...REQUEST, port: 2_049 })
    const text = 'waiting for 10.0.0.1 tcp port 2049 to answer: 10 s at most (--wait)'
    vi.advanceTimersByTime(999)
    expect(messages()).toEqual([])
    vi.advanceTimersByTime(1)
    expect(messages()).toEqual([text])
    answer()
    expect([messages(), told.length]).toEqual([[text, ''], 1])
    // The pause between two calls is no wait.
    vi.advanceTimersByTime(5_999)
    expect(messages()).toHaveLength(2)
    vi.advanceTimersByTime(1)
    expect(messages()).toHaveLength(3)
    end()
    await made
    vi.advanceTimersByTime(60_000)
    expect(messages()).toHaveLength(4)
  })

  it('names rpcbind where that is asked first', () => {
    const { messages } = calls(REQUEST)
    vi.advanceTimersByTime(1_000)
    expect(messages()[0]).toContain('program 100003 at 10.0.0.1, whose port its rpcbind knows, to answer')
  })
})

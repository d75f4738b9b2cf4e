import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { CommandHost } from './command-host.ts'
import { Output } from './output.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

/** What stderr got while something takes three seconds. */
async function saidWhileWaiting(isTTY: boolean, quiet = false): Promise<string> {
  let text = ''
  const stderr = { isTTY, write: (chunk: string) => (text += chunk) !== '' }
  const host = { stdin: null, stdout: stderr, stderr, env: { TERM: 'xterm' } } as unknown as CommandHost
  const out = new Output(host, { json: false, quiet, verbose: false, noColor: true })
  const work = new Promise(resolve => setTimeout(resolve, 3_000))
  const waited = out.waitFor('waiting for n1', work)
  await vi.advanceTimersByTimeAsync(900)
  expect(text).toBe('')
  await vi.advanceTimersByTimeAsync(2_100)
  await waited
  return text
}

describe('cli/output: what is waited for', () => {
  it('what goes on is a line now and then where it cannot be drawn over', async () => {
    const lines: string[] = []
    const stderr = { isTTY: false, write: (chunk: string) => lines.push(chunk) > 0 }
    const host = { stdin: null, stdout: stderr, stderr, env: {} } as unknown as CommandHost
    const out = new Output(host, { json: false, quiet: false, verbose: false, noColor: true })
    for (let second = 0; second < 60; second++) {
      out.progress(`second ${second}`)
      await vi.advanceTimersByTimeAsync(1_000)
    }
    expect(lines).toEqual(['second 0\n', 'second 20\n', 'second 40\n'])
  })

  it('is said on a terminal after a moment, and wiped away', async () => {
    expect(await saidWhileWaiting(true)).toBe('\r\x1b[Kwaiting for n1\r\x1b[K')
  })

  it('is said to nobody else', async () => {
    expect(await saidWhileWaiting(false)).toBe('')
    expect(await saidWhileWaiting(true, true)).toBe('')
  })
})

import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { raceAddresses } from './happy-eyeballs.ts'

/** A call whose attempts and delays end when the test says so. */
function call(addresses: string[], signal = new AbortController().signal) {
  const attempts = new Map<string, { succeed(): void; fail(code: string): void; signal: AbortSignal }>()
  const discarded: string[] = []
  let endDelay = (): void => {}
  const attempt = (address: string, signal: AbortSignal) =>
    new Promise<string>((resolve, reject) => {
      attempts.set(address, {
        succeed: () => resolve(address),
        fail: code => reject({ address, code }),
        signal,
      })
    })
  const wait = () => new Promise<void>(resolve => (endDelay = resolve))
  const result = raceAddresses(
    addresses,
    { attempt, wait, discard: extra => void discarded.push(extra) },
    signal,
  )
  result.catch(() => {})
  const passDelay = (): Promise<void> => nextTurn(endDelay())
  return { attempts, discarded, result, passDelay, tried: () => [...attempts.keys()] }
}

describe('base/call-name', () => {
  it('RFC 8305 §4, §5: alternates the families, and goes on after a delay or a failure', async () => {
    const { attempts, tried, passDelay } = call(['10.0.0.1', '10.0.0.2', '10.0.0.3', 'fd00::1'])
    await nextTurn()
    expect(tried()).toEqual(['10.0.0.1'])
    await passDelay()
    await nextTurn(attempts.get('fd00::1')!.fail('ERR_CONN_REFUSED'))
    expect(tried()).toEqual(['10.0.0.1', 'fd00::1', '10.0.0.2'])
    expect(attempts.get('10.0.0.1')!.signal.aborted).toBe(false)
  })

  it('keeps the first success, ends the other attempts, and begins no more', async () => {
    const { attempts, discarded, result, tried, passDelay } = call(['::1', '::2', '::3'])
    await passDelay()
    attempts.get('::1')!.succeed()
    expect(await result).toBe('::1')
    await nextTurn(attempts.get('::2')!.succeed())
    await passDelay()
    expect([...attempts.values()].map(({ signal }) => signal.aborted)).toEqual([false, true])
    expect([tried(), discarded]).toEqual([['::1', '::2'], ['::2']])
  })

  it('reports the failure of the first address that has a route', async () => {
    const { attempts, result } = call(['::1', '::2', '::3'])
    for (const [i, code] of ['ERR_NETWORK_UNREACHABLE', 'ERR_CONN_REFUSED', 'ERR_TIMED_OUT'].entries())
      await nextTurn(attempts.get(`::${i + 1}`)!.fail(code))
    await expect(result).rejects.toEqual({ address: '::2', code: 'ERR_CONN_REFUSED' })
  })

  it('tries 16 addresses at most, and none after an abort', async () => {
    const stop = new AbortController()
    const addresses = Array.from({ length: 20 }, (_, i) => `::${i}`)
    const [many, stopped] = [call(addresses), call(addresses, stop.signal)]
    stop.abort()
    for (const _ of addresses) await Promise.all([many.passDelay(), stopped.passDelay()])
    expect([many.tried().length, stopped.tried().length]).toEqual([16, 1])
    expect(stopped.attempts.get('::0')!.signal.aborted).toBe(true)
  })
})

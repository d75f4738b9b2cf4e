import { describe, expect, it } from 'vitest'
import { InputWait } from './input-wait.ts'

describe('driver/input-wait', () => {
  it('gives lone packets no wait, however long the device was quiet', () => {
    const wait = new InputWait()
    for (const now of [1e6, 2e6, 3e6]) expect(wait.recordRead(1, true, now, now)).toBe(0)
    expect(wait.mayHaveDropped).toBe(false)
  })

  it('gives half of a stall to all packets until the device is empty', () => {
    const wait = new InputWait()
    expect(wait.recordRead(64, true, 2e6, 1e6)).toBe(500_000)
    expect(wait.recordRead(9, false, 2e6, 2e6)).toBe(500_000)
    expect(wait.recordRead(9, false, 2e6 + 100, 1e6)).toBe(50)
  })

  it('in lasting overload, gives the time that a full queue takes', () => {
    const wait = new InputWait()
    const waits = Array.from({ length: 10_000 }, (_, at) => wait.recordRead(50, true, at * 500, at * 500))
    expect(waits.at(-1)).toBeCloseTo(100_000, -2)
    expect(wait.mayHaveDropped).toBe(true)
  })
})

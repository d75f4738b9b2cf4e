import { describe, expect, it } from 'vitest'
import { makeCounters } from '../../stack/base/counters.ts'
import { instant } from '../../stack/base/time.ts'
import { TUN_COUNTERS } from '../../stack/driver/tun.ts'
import { Deviations } from '../../stack/streams/health/deviations.ts'
import { LOAD_CHECK_MS, SharedLoad } from './shared-load.ts'

const PERIOD_US = LOAD_CHECK_MS * 1_000

function processOf(count: number) {
  let [now, ranUs] = [0, 0]
  const load = new SharedLoad({
    clock: { now: () => instant(now) },
    threadTimes: () => ({ ranUs, waitedUs: 0 }),
  })
  const nodes = Array.from({ length: count }, () => ({
    runtime: { deviations: new Deviations(() => 0) },
    isPaused: false,
    devices: [{ counters: makeCounters(TUN_COUNTERS.names) }],
  }))
  /** @param packets - of each node in a period */
  const run = (periods: number, busy: number, packets: number, each?: () => void): void => {
    for (let i = 0; i < periods; i++) {
      each?.()
      now += PERIOD_US
      ranUs += busy * PERIOD_US
      for (const { devices } of nodes) devices[0]!.counters['rx-packets'] += packets
      load.check(() => nodes)
    }
  }
  run(1, 0, 0)
  return {
    load,
    nodes,
    run,
    found: () => nodes.flatMap(({ runtime }) => runtime.deviations.read().deviations),
  }
}

describe('the load of a shared process', () => {
  it('is reported once, by a node that answers, although no single node has heavy traffic', () => {
    const { nodes, run, found } = processOf(500)
    nodes[0]!.isPaused = true
    run(4, 1, 5)
    nodes[0]!.isPaused = false
    run(4, 1, 5)
    const remedy = expect.stringContaining('ownProcess')
    expect(found()).toMatchObject([{ kind: 'cpu', place: 'shared process', count: 2_000, remedy }])
    expect(nodes[0]!.runtime.deviations.read().deviations).toEqual([])
  })

  it.each([
    ['with time to spare', 500, 40, 0.7, 100],
    ['for a moment', 500, 3, 1, 100],
    ['for a node that is alone', 1, 40, 1, 10_000],
  ])('is not reported %s', (_, count, periods, busy, packets) => {
    const { run, found } = processOf(count)
    run(periods, busy, packets)
    expect(found()).toEqual([])
  })

  it('is reported without traffic on the devices, unless requests explain it', () => {
    const { load, run, found } = processOf(500)
    run(40, 1, 0, () => load.noteRequest())
    expect(found()).toEqual([])
    run(4, 1, 0)
    expect(found()).toMatchObject([{ count: 1_000 }])
    run(4, 1, 100, () => load.noteRequest())
    expect(found()).toMatchObject([{ count: 2_000 }])
  })

  it('is not reported while nodes start', () => {
    const { load, run, found } = processOf(500)
    run(40, 1, 100, () => load.noteStart())
    run(4, 1, 100)
    expect(found()).toEqual([])
  })
})

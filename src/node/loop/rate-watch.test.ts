import { describe, expect, it } from 'vitest'
import { makeTestRuntime } from '../../stack/checks/testing/runtime.ts'
import { Pace } from '../../stack/streams/health/pace.ts'
import { RateWatch } from './rate-watch.ts'

const PERIOD_US = 200_000
const DEFAULTS = {
  ...{ rate: 10e9, bits: 2e9, isTcp: true, seconds: 2 },
  ...{ ran: 0.6, waited: 0.35, polled: 0, saturated: '', full: '' },
}

/** @returns the texts of the deviations of a cable process with one link */
function textsOf(changes: Partial<typeof DEFAULTS>): string[] {
  const run = { ...DEFAULTS, ...changes }
  const { runtime } = makeTestRuntime()
  const link = { place: 'link a', rate: run.rate, packets: 0, bytes: 0, tcpSamples: 0 }
  runtime.pace = new Pace(() => 0)
  runtime.pace.links.add(link)
  let us = 0
  const times = () => ({ ranUs: us * run.ran, waitedUs: us * run.waited, polledUs: us * run.polled })
  const watch = new RateWatch(runtime, times)
  watch.onlyForwards = true
  watch.board = { post: () => {}, read: notice => run[notice] || null }
  for (; us < run.seconds * 1e6; us += PERIOD_US) {
    link.bytes += (run.bits * PERIOD_US) / 8e6
    link.tcpSamples += Number(run.isTcp)
    watch.check(PERIOD_US, 0, 0)
  }
  return runtime.deviations.read().deviations.map(({ text }) => text)
}

describe('node/loop/rate-watch', () => {
  it('reports a rate that is short while this process, or another of the lab, is saturated', () => {
    expect(textsOf({})).toEqual([
      expect.stringMatching(/^at 2 Gbit\/s of 10 Gbit\/s, because the process .*CPU/),
    ])
    expect(textsOf({ waited: 0, saturated: 'the node a' })).toEqual([expect.stringContaining('the node a')])
  })

  it('reports it beside a full link that is far too slow to explain the traffic', () => {
    expect(textsOf({ full: '30000000' })).toHaveLength(1)
  })

  it.each([
    ['no rate is set', { rate: 0 }],
    ['the link reaches its rate', { bits: 9.1e9 }],
    ["another process's link is the bottleneck", { full: '2000000000' }],
    ['the process has time left', { waited: 0 }],
    ['the process only polls', { ran: 1, waited: 0, polled: 0.5 }],
    ['the traffic is light', { bits: 1e6 }],
    ['all datagrams of a steady sender pass', { isTcp: false }],
    ['it is over soon', { seconds: 0.6 }],
  ])('reports nothing if %s', (_, changes) => {
    expect(textsOf(changes)).toEqual([])
  })
})

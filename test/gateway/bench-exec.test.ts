/** `putnext bench exec` runs and gives figures. Times and rates are not judged here. */
import { expect, it, onTestFinished } from 'vitest'
import { getSysctl } from '../../src/stack/host/sysctl.ts'
import { run } from '../../src/tools/bench/exec/exec.ts'
import { findRelays, RelayProcess } from '../../src/tools/bench/exec/exec-relays.ts'
import { BenchSite } from '../../src/tools/bench/harness/site.ts'
import { describeOutside } from '../support/gateway/outside.ts'

describeOutside('bench exec', ['slirp4netns', 'pasta', 'bash', 'nsenter', 'curl'], () => {
  it('compares with both peers, and counts no copy', async () => {
    const { requirements, scenarios, gaps = [] } = await run({ rounds: 1, seconds: 0.01, warmupSeconds: 0 })
    expect(requirements.map(({ measured }) => Number.isFinite(measured))).toEqual(Array(9).fill(true))
    expect(requirements.find(({ name }) => name.endsWith('bytes copied'))?.measured).toBe(0)
    // pasta may stall with one sending stream.
    expect(gaps.filter(({ arm, figure }) => arm !== 'pasta' || !figure?.startsWith('send'))).toEqual([])
    expect(scenarios[0]!.arms.map(({ figures }) => 'send Gbit/s' in figures)).toEqual([true, true, true])
    const ratios = scenarios.flatMap(one => one.ratios)
    expect(ratios.map(({ ratio }) => ratio.medianOfRatios > 0)).toEqual(Array(14).fill(true))
  })

  it("keeps TIME-WAIT out of the program's namespace", async () => {
    const site = new BenchSite()
    onTestFinished(() => site.close())
    const host = site.namespace('host')
    const relay = new RelayProcess(host, findRelays(host, site.directory)[0]!.argv)
    try {
      await relay.start()
      expect(getSysctl(host.shim, relay.inside.namespace, 'net.ipv4.tcp_max_tw_buckets')).toBe('0')
    } finally {
      await relay.stop()
    }
  })
})

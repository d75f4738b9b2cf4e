import { expect, it } from 'vitest'
import { parseLab } from '../file/lab-file.ts'
import { simulateLab } from './lab.ts'

const LAB = 'version: 1\nname: x\nnodes: {a: , b: {services: [iperf]}}\nlinks: [a -- b]\n'

it('lab/iperf: a sender keeps its rate, and a rate that is none is refused', async () => {
  const withRate = (rate: string) =>
    parseLab('f', `${LAB}events: [at 0s: iperf a b rate=${rate}]`, { mode: 'sim' })
  const { iperf } = await simulateLab(withRate('1Mbps'), { seconds: 2 })
  expect(iperf[0]!.bitsPerSecond / 1e6).toBeCloseTo(1, 1)
  for (const rate of ['fast', '0mbit']) expect(() => withRate(rate)).toThrow(/f:5:\d+.*is not a rate/)
})

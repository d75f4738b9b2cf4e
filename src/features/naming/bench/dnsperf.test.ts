import { expect, it } from 'vitest'
import { parseDnsperf } from './dnsperf.ts'

const messages = (codes: string, perSecond: string): string => `
Statistics:

  Queries sent:         84110
  Queries completed:    84110 (100.00%)

  Response codes:       ${codes}
  Average packet size:  request 23, response 39
  Queries per second:   ${perSecond}
`

it('bench/dnsperf: a rate counts only if every query found what it asked for', () => {
  expect(parseDnsperf(messages('NOERROR 84110 (100.00%)', '42012.512033'))).toEqual({
    calls: 84_110,
    perSecond: 42_012.512033,
  })
  const refused = messages('NOERROR 1000 (1.19%), REFUSED 83110 (98.81%)', '42012.512033')
  expect(() => parseDnsperf(refused)).toThrow('REFUSED 83110')
  expect(() => parseDnsperf(messages('', '0.000000'))).toThrow('dnsperf: ')
  expect(() => parseDnsperf('')).toThrow('it said nothing')
})

it('bench/dnsperf: a load without any answer has starved, and is no error', () => {
  const text = messages('', '0.000000').replace('84110 (100.00%)', '0 (0.00%)')
  expect(parseDnsperf(text)).toEqual({ calls: 0, perSecond: 0 })
})

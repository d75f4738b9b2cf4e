import { expect, it } from 'vitest'
import { parseDnsperf } from './dnsperf.ts'

const said = (codes: string, perSecond: string): string => `
Statistics:

  Queries sent:         84110
  Queries completed:    84110 (100.00%)

  Response codes:       ${codes}
  Average packet size:  request 23, response 39
  Queries per second:   ${perSecond}
`

it('bench/dnsperf: a rate counts only if every query found what it asked for', () => {
  expect(parseDnsperf(said('NOERROR 84110 (100.00%)', '42012.512033'))).toBe(42_012.512033)
  const refused = said('NOERROR 1000 (1.19%), REFUSED 83110 (98.81%)', '42012.512033')
  expect(() => parseDnsperf(refused)).toThrow('REFUSED 83110')
  expect(() => parseDnsperf(said('', '0.000000'))).toThrow('dnsperf: ')
  expect(() => parseDnsperf('')).toThrow('it said nothing')
})

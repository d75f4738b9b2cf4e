import { describe, expect, it } from 'vitest'
import { parseWrk } from './wrk.ts'

const reported = (more: string, rate = '18412.07'): string => `Running 1s test @ http://10.77.3.2:8080/
  1 threads and 50 connections
  Thread Stats   Avg      Stdev     Max   +/- Stdev
    Latency     2.75ms  371.08us  12.80ms   93.12%
    Req/Sec    18.52k     1.12k   19.75k    90.00%
  18503 requests in 1.00s, 2.98MB read
${more}Requests/sec:  ${rate}
Transfer/sec:      2.97MB
`

describe('bench/wrk', () => {
  it('reads the count and the rate, also of a load that starved', () => {
    expect(parseWrk(reported(''))).toEqual({ calls: 18_503, perSecond: 18_412.07 })
    expect(parseWrk(reported('', '0.00').replace('18503', '0'))).toEqual({ calls: 0, perSecond: 0 })
  })

  it.each([
    ['  Socket errors: connect 0, read 3, write 0, timeout 0\n', 'read 3'],
    ['  Non-2xx or 3xx responses: 12\n', 'responses: 12'],
  ])('a rate with failed requests is none: %s', (line, why) => {
    expect(() => parseWrk(reported(line))).toThrow(why)
  })

  it('refuses another text', () => {
    expect(() => parseWrk('unable to connect')).toThrow('wrk: unable to connect')
    expect(() => parseWrk('')).toThrow('it said nothing')
  })
})

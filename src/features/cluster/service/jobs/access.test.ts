import { describe, expect, it } from 'vitest'
import { peerAddress } from '../../../../distributed/rpc/peer-address.ts'
import { isOwnHost, mayRun } from './access.ts'

describe('service/jobs/access', () => {
  it('those of the cluster may, and who is named by address or prefix', () => {
    expect(mayRun([], '')).toBe(true)
    expect(mayRun([], '10.0.0.1')).toBe(false)
    expect(mayRun(['10.0.0.1', 'fd00::/8'], '10.0.0.1')).toBe(true)
    expect(mayRun(['10.0.0.1', 'fd00::/8'], 'fd77::2')).toBe(true)
    expect(mayRun(['10.0.0.1', 'fd00::/8'], '10.0.0.2')).toBe(false)
    expect(mayRun(['0.0.0.0/0'], 'nobody')).toBe(false)
  })

  it('the address of a peer', () => {
    expect(['10.0.0.1:700', '[fd77::2]:700', '[::ffff:10.0.0.1]:7'].map(peerAddress)).toEqual([
      '10.0.0.1',
      'fd77::2',
      '10.0.0.1',
    ])
    expect(['127.0.0.1', '::1', '10.0.0.1'].map(isOwnHost)).toEqual([true, true, false])
  })
})

/** Segment sizes on the smallest links, and with peers that announce tiny ones (RFC 9293 §3.7.1, RFC 6691). */
import { describe, expect, it } from 'vitest'
import { established, Peer } from '../../../../../test/support/inet/tcp/peer.ts'
import { makeTcpTest } from '../../../../../test/support/inet/tcp/tcp-test.ts'

describe('inet/tcp: small segments', () => {
  it.each([68, 72, 87])('the MSS that is announced fits an MTU of %i', mtu => {
    const t = makeTcpTest({ mtu, settings: { mssMin: 536 } })
    t.listen()
    expect(new Peer(t).halfOpen().mss).toBe(mtu - 40)
    t.finish()
  })

  it('segments with timestamps fit the smallest MTU', () => {
    const t = makeTcpTest({ mtu: 68 })
    expect(established(t, { timestamps: true }).tcb.sndMss).toBe(16)
    t.finish()
  })

  it.each([
    [28, 32],
    [536, 536],
  ])('with mssMin %i, a peer that announces 32 gets segments of %i', (mssMin, sent) => {
    const t = makeTcpTest({ settings: { mssMin } })
    expect(established(t, { mss: 32 }).tcb.sndMss).toBe(sent)
    t.finish()
  })
})

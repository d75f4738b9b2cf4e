import { describe, expect, it } from 'vitest'
import { codeOf } from '../../../../../test/support/inet/tcp/error-code.ts'
import { Peer } from '../../../../../test/support/inet/tcp/peer.ts'
import { HERE, makeTcpTest, type TcpTest } from '../../../../../test/support/inet/tcp/tcp-test.ts'
import { closeListener } from './listen.ts'

const CLIENTS = 60

function beginHandshakes(t: TcpTest): Peer[] {
  const peers = Array.from({ length: CLIENTS }, (_, i) => new Peer(t, { port: 5_000 + i }))
  for (const peer of peers) peer.halfOpen()
  return peers
}

function completeHandshakes(t: TcpTest, peers: Peer[]): void {
  for (const peer of peers) peer.send('A')
  t.take()
}

describe('inet/tcp: listeners with reusePort', () => {
  it('have one port only if all of them ask for it', () => {
    const t = makeTcpTest()
    t.listen({ port: 80, reusePort: true })
    t.listen({ port: 81 })
    const others = [{ port: 80 }, { port: 80, reuseAddress: true }, { port: 81, reusePort: true }]
    for (const request of others) expect(codeOf(() => t.listen(request))).toBe('ERR_ADDR_IN_USE')
    t.finish()
  })

  it('do not share a port by chance', () => {
    const t = makeTcpTest({ settings: { portFirst: 40_000, portLast: 40_000 } })
    t.listen({ port: 0, reusePort: true })
    expect(codeOf(() => t.listen({ port: 0, reusePort: true }))).toBe('ERR_ADDR_IN_USE')
    t.finish()
  })

  it.each([0, 2] as const)('share the clients of their address, with synCookies: %i', synCookies => {
    const t = makeTcpTest({ settings: { synCookies } })
    const sharers = [0, 1, 2].map(() => t.listen({ address: HERE, reusePort: true }))
    const wildcard = t.listen({ reusePort: true })
    completeHandshakes(t, beginHandshakes(t))
    expect(sharers.map(({ waiting }) => waiting > 8)).toEqual([true, true, true])
    expect([t.tcp.connections.size, wildcard.waiting]).toEqual([CLIENTS, 0])
    t.finish()
  })

  it('keep their handshakes when another one opens', () => {
    const t = makeTcpTest()
    const first = t.listen({ reusePort: true })
    const peers = beginHandshakes(t)
    t.listen({ reusePort: true })
    completeHandshakes(t, peers)
    expect(first.waiting).toBe(CLIENTS)
    t.finish()
  })

  it.each([0, 2] as const)(
    'keep their handshakes when another one closes, with synCookies: %i',
    synCookies => {
      const t = makeTcpTest({ settings: { synCookies } })
      const [first, leaving, last] = [0, 1, 2].map(() => t.listen({ reusePort: true }))
      const peers = beginHandshakes(t)
      closeListener(t.tcp, leaving!)
      // A cookie names no listener, so the others accept those of the closed one too.
      const left = synCookies === 0 ? t.tcp.halfOpen.size : CLIENTS
      completeHandshakes(t, peers)
      expect(left).toBeGreaterThan(CLIENTS / 2)
      expect(first!.waiting + last!.waiting).toBe(left)
      t.finish()
    },
  )
})

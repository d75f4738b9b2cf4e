// @module-tag long
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createReadStream } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Shim } from '../../../stack/host/shim.ts'
import {
  shim as loaded,
  missing,
  skipFor,
  titleWithSkipReason,
} from '../../../stack/host/testing/requirements.ts'
import { buildPeers, outputIn, parsePing, runPeer } from './peers.ts'
import { PeerProcess } from './processes.ts'

describe('bench/peers', () => {
  it.each([
    ['exec sleep 999', 10, /^sh timed out after 0.01 s$/],
    ['kill -TERM $$', 60_000, /^sh was killed by SIGTERM$/],
    ['echo no; exit 3', 60_000, /^sh ended with exit code 3: no$/],
  ])('says how a program ended: %s', async (script, timeoutMs, message) => {
    await expect(outputIn(null, 'sh', ['-c', script], timeoutMs, undefined)).rejects.toThrow(message)
  })

  it('reads the summary of ping(8), also one that lost some', () => {
    const text = (received: number): string =>
      `PING 10.77.1.2 (10.77.1.2) 56(84) bytes of data.\n\n--- 10.77.1.2 ping statistics ---\n` +
      `10000 packets transmitted, ${received} received, 0% packet loss, time 402ms\n`
    expect(parsePing(text(10_000))).toEqual({ sent: 10_000, received: 10_000, lost: 0 })
    expect(parsePing(text(9_998))).toEqual({ sent: 10_000, received: 9_998, lost: 2 })
    expect(parsePing('ping: invalid option -- f')).toBeNull()
  })
})

const reason = missing('shim', 'namespaces', 'compiler')

interface Given {
  readonly mode?: 'window' | 'pingpong'
  readonly address?: string
  readonly port?: number
  readonly bytes?: number
  readonly seconds?: number
  readonly signal?: AbortSignal
}

describe.skipIf(reason !== '')(titleWithSkipReason('bench/peers: udp-load', reason), () => {
  const PORT = 17_007
  const place = { shim: loaded as Shim, namespace: '/proc/self/ns/net' }
  const servers = ['127.0.0.1', ...(missing('::1') === '' ? ['::1'] : [])].map(
    address => new PeerProcess(null, 'udp-load', ['echo', address, String(PORT), '--seconds=3600']),
  )
  const load = ({
    mode = 'window',
    address = '127.0.0.1',
    port = PORT,
    bytes = 64,
    seconds = 0.2,
    signal,
  }: Given) => {
    const args = [mode, address, String(port), `--bytes=${bytes}`, '--window=64']
    return runPeer(place, 'udp-load', args, { seconds, warmupSeconds: 0.05, signal })
  }

  beforeAll(async () => {
    await buildPeers()
    await Promise.all(servers.map(server => server.start()))
  })

  afterAll(async () => {
    await Promise.all(servers.map(server => server.stop()))
  })

  it.for(['127.0.0.1', '::1'])(
    'keeps a window in flight, and loses nothing over %s',
    async (address, context) => {
      if (address === '::1') skipFor(context, missing('::1'))
      const result = await load({ address })
      expect(result['received']!).toBeGreaterThan(0)
      // The rate is printed as a whole number, and the time in milliseconds.
      const rate = result['received']! / result['seconds']!
      expect(Math.abs(result['perSecond']! - rate)).toBeLessThan(1 + rate / 200)
      expect(result['wrong']!).toBe(0)
      // One that took longer than the load's patience is no loss.
      expect(result['lost']! - result['late']!).toBeLessThanOrEqual(0)
    },
  )

  it('measures trips one by one', async () => {
    const result = await load({ mode: 'pingpong', bytes: 1_000 })
    expect(result['p50Us']!).toBeGreaterThan(0)
    expect(result['p99Us']!).toBeGreaterThanOrEqual(result['p50Us']!)
    expect(result['p999Us']!).toBeGreaterThanOrEqual(result['p99Us']!)
    expect(result['received']!).toBeGreaterThan(0)
  })

  // These two wait for the peers' alarm, side by side.
  it.concurrent('nothing that comes back is an error, not a rate of 0', async () => {
    await expect(load({ port: PORT + 1, seconds: 0.1 })).rejects.toMatchObject({ code: 'ERR_HOST' })
  })

  it.concurrent('a load that starves has missing figures, not 0', async () => {
    const accepted: Socket[] = []
    const udp = createSocket('udp4').bind(0, '127.0.0.1')
    const tcp = createServer({ pauseOnConnect: true }, socket => accepted.push(socket)).listen(0, '127.0.0.1')
    await Promise.all([once(udp, 'listening'), once(tcp, 'listening')])
    const { port } = udp.address()
    const to = ['127.0.0.1', String((tcp.address() as AddressInfo).port)]
    const stream = (mode: string) =>
      runPeer(place, 'tcp-load', [mode, ...to], { seconds: 0.1, warmupSeconds: 0, signal: undefined })
    try {
      const loads = [load({ port }), load({ port, mode: 'pingpong' }), stream('receive'), stream('pingpong')]
      expect(await Promise.all(loads)).toMatchObject(
        ['perSecond', 'p50Us', 'gbitPerSecond', 'p99Us'].map(name => ({ [name]: Number.NaN })),
      )
    } finally {
      for (const socket of accepted) socket.destroy()
      udp.close()
      tcp.close()
    }
  })

  /** Receives on three streams. @param serve - gets the server's sockets, in the order of their arrival */
  async function receiveThree(serve: (socket: Socket, number: number) => void) {
    const accepted: Socket[] = []
    const server = createServer(socket =>
      serve(
        socket.on('error', () => {}),
        accepted.push(socket),
      ),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const args = ['receive', '127.0.0.1', String((server.address() as AddressInfo).port), '--streams=3']
    try {
      return await runPeer(place, 'tcp-load', args, { seconds: 0.05, warmupSeconds: 0, signal: undefined })
    } finally {
      for (const socket of accepted) socket.destroy()
      server.close()
    }
  }

  it('several streams have one rate, also if some of them stall', async () => {
    const { bytes, gbitPerSecond } = await receiveThree((socket, number) => {
      if (number === 3) pipeline(createReadStream('/dev/zero'), socket, () => {})
    })
    expect(bytes).toBeGreaterThan(0)
    expect(gbitPerSecond).not.toBeNaN()
  })

  it('a stream that ends among several is an error, not a lower rate', async () => {
    await expect(receiveThree((socket, number) => number === 2 && socket.end())).rejects.toThrow(
      'a connection ended during the measurement',
    )
  })

  it.each(['receive', 'pingpong'])('%s: a stream that ends early is an error, not a result', async mode => {
    const server = createServer(socket =>
      socket
        .on('error', () => {})
        .resume()
        .end('xxx'),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const args = [mode, '127.0.0.1', String((server.address() as AddressInfo).port)]
    const running = runPeer(place, 'tcp-load', args, { seconds: 3_600, warmupSeconds: 0, signal: undefined })
    await expect(running.finally(() => server.close())).rejects.toThrow('a connection ended during')
  })

  it('a load that is aborted ends at once', async () => {
    // Longer than a test may take.
    const running = load({ seconds: 3_600, signal: AbortSignal.timeout(100) })
    await expect(running).rejects.toThrow(/abort/i)
  })

  it('what the peer refuses is told in its own words', async () => {
    const refused = load({ bytes: 3 })
    await expect(refused).rejects.toThrow(/--bytes must be a number from 8/)
    await expect(refused).rejects.toMatchObject({ reason: expect.not.stringContaining('--window=64') })
  })
})

import { EventEmitter, once } from 'node:events'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { outerEndpoint } from '../../../../test/support/driver/wireguard.ts'
import { until } from '../../../../test/support/until.ts'
import { ERRNO } from '../../host/host-error.ts'
import { type Shim, tryShim } from '../../host/shim.ts'
import { SOCK_DGRAM, type SocketCalls } from '../../host/socket-calls.ts'
import { titleWithSkipReason } from '../../host/testing/requirements.ts'
import { type Carrier, JOB_LENGTH, TRAIN_WORDS } from './carrier.ts'
import { ENDPOINT_WORDS, formatEndpoint } from './endpoint.ts'
import { tunnelHost } from './host.ts'
import { hasNativePath, NativeCarrier, nativeCipher } from './native.ts'
import { ADDRESSES_MAX, PerAddressCarrier, UNPROVEN_MAX } from './per-address-carrier.ts'
import { portableCipher } from './portable.ts'

const shim = tryShim() as (Shim & SocketCalls) | null
const WAYS = ['portable', 'native']
const BYTES = Uint8Array.from({ length: 5_000 }, (_, i) => i % 251)

function listen(way: string, failed: (code: string) => void = () => {}): Carrier {
  const own = way === 'native' ? shim : null
  const arenaId = own?.bindArena(new Uint8Array(64)) ?? -1
  const carrier = tunnelHost(own, arenaId, () => {}).listen(0, {
    ready: () => {},
    failed: (_, code) => failed(code),
    unbound: address => failed(address),
  })
  onTestFinished(() => {
    carrier.close()
    own?.releaseArena(arenaId)
  })
  return carrier
}

/** Waits for `count` datagrams. @returns each as its source and its bytes */
async function datagramsOf(carrier: Carrier, count: number): Promise<[string | null, Uint8Array][]> {
  const got: [string | null, Uint8Array][] = []
  await until(() => {
    for (let train = 0, end = carrier.receive(); train < end; train++) {
      const words = carrier.trains.subarray(train * TRAIN_WORDS)
      const [offset = 0, bytes = 0, size = 0] = words.subarray(ENDPOINT_WORDS)
      for (let at = 0; at < bytes; at += size)
        got.push([
          formatEndpoint(words),
          Uint8Array.from(carrier.bytes.subarray(offset + at, offset + Math.min(at + size, bytes))),
        ])
    }
    return got.length >= count
  })
  return got
}

/** Does what the core does when the last read had an authentic message. */
function prove({ localOutlet }: Carrier): void {
  if (localOutlet !== null) localOutlet.isProven = true
}

describe.skipIf(!hasNativePath(shim))(
  titleWithSkipReason('wireguard/addressed', hasNativePath(shim) ? '' : 'the native addon has no cipher'),
  () => {
    /** Starts a server whose timers the test drives, and which cannot bind the addresses in `lacking`. */
    function start() {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
      const [lacking, unbound, open] = [new Set<string>(), [] as string[], new Set<number>()]
      const watched: Partial<Shim & SocketCalls> = {
        socketBind: (fd, address, port) =>
          lacking.has(address) ? -ERRNO.EADDRNOTAVAIL : shim!.socketBind(fd, address, port),
        attach: (...call) => {
          const poll = shim!.attach(...call)
          open.add(poll)
          return poll
        },
        detach: poll => {
          open.delete(poll)
          return shim!.detach(poll)
        },
      }
      const own = new Proxy(watched, { get: (_, name: keyof Shim) => watched[name] ?? shim![name] }) as Shim
      const arenaId = shim!.bindArena(new Uint8Array(64))
      const reports = new EventEmitter()
      const client = listen('native')
      const server = new PerAddressCarrier(own, arenaId, 0, {
        ready: () => reports.emit('ready'),
        failed: () => {},
        unbound: address => unbound.push(address),
      })
      onTestFinished(() => {
        server.close()
        const timers = vi.getTimerCount()
        vi.useRealTimers()
        shim!.releaseArena(arenaId)
        expect([open.size, timers]).toEqual([0, 0])
      })
      /** Sends datagrams to an address. @returns the number of reads that they took */
      async function call(address: string, count = 1): Promise<number> {
        const train = Int32Array.of(...outerEndpoint(address, server.port), 0, 40, 40)
        for (let i = 0; i < count; i++) client.send(BYTES, train, 0, 1)
        let reads = 0
        for (let left = count; left > 0; reads++) {
          await once(reports, 'ready')
          left -= server.receive()
        }
        return reads
      }
      return { server, lacking, unbound, open, call }
    }

    it('keeps few sockets for strangers, who take none from a peer', async () => {
      const { server, unbound, open, call } = start()
      await call('127.0.0.2')
      prove(server)
      const outlet = server.localOutlet
      for (let i = 0; i <= ADDRESSES_MAX; i++) await call(`127.1.${i >> 7}.${1 + (i & 127)}`)
      await call('127.0.0.3')
      expect([server.localOutlet !== null, unbound, open.size]).toEqual([true, [], UNPROVEN_MAX + 2])
      await call('127.0.0.2')
      expect(server.localOutlet).toBe(outlet)
    })

    it('reads batches for addresses that get no socket, and tries them again a second later', async () => {
      const { server, lacking, unbound, call } = start()
      const addresses = ['127.0.0.2', '127.0.0.3']
      for (const address of addresses) lacking.add(address)
      for (const address of [...addresses, ...addresses]) expect(await call(address, 20)).toBeLessThan(20)
      expect([unbound, server.localOutlet]).toEqual([addresses, null])
      await call('127.0.0.4')
      expect(server.localOutlet).not.toBeNull()
      lacking.clear()
      vi.advanceTimersByTime(1_000)
      await call('127.0.0.2')
      expect(server.localOutlet).not.toBeNull()
    })

    it('closes the sockets of addresses that a roaming host has lost', async () => {
      const { server, lacking, open, call } = start()
      for (const address of ['127.0.0.2', '127.0.0.3', '127.0.0.4']) {
        await call(address)
        prove(server)
        expect(open.size).toBe(2)
        lacking.add(address)
        vi.advanceTimersByTime(1_000)
      }
    })
  },
)

describe('wireguard/carrier', () => {
  it.for(WAYS.flatMap(from => WAYS.map(to => [from, to] as const)))(
    'trains of the %s way arrive at the %s way as their datagrams',
    async ([from, to], { skip }) => {
      skip([from, to].includes('native') && !hasNativePath(shim), 'the native addon has no cipher')
      const errors: string[] = []
      const [sender, receiver] = [listen(from, code => errors.push(code)), listen(to)]
      const far = outerEndpoint('127.0.0.1', receiver.port)
      const tooLong = [...far, 0, 65_520, 65_520]
      const trains = Int32Array.of(...far, 0, 2_500, 1_000, ...tooLong, ...far, 2_500, 40, 40)
      const memory = new Uint8Array(65_520)
      memory.set(BYTES)
      expect(sender.send(memory, trains, 0, 3)).toBe(3)
      const ends = [0, 1_000, 2_000, 2_500, 2_540]
      expect(await datagramsOf(receiver, 4)).toEqual(
        ends.slice(1).map((end, i) => [`127.0.0.1:${sender.port}`, BYTES.slice(ends[i], end)]),
      )
      await until(() => errors.length > 0)
      expect(errors).toEqual(['EMSGSIZE'])
    },
  )

  it('the native way answers from each address that is called, up to its limit, and keeps its port', async ({
    skip,
  }) => {
    skip(!hasNativePath(shim), 'the native addon has no cipher')
    const unbound: string[] = []
    const [client, server] = [listen('portable'), listen('native', address => unbound.push(address))]
    const addresses = Array.from({ length: ADDRESSES_MAX + 1 }, (_, i) => `127.1.${i >> 7}.${1 + (i & 127)}`)
    const call = async (address: string): Promise<string | null> => {
      client.send(BYTES, Int32Array.of(...outerEndpoint(address, server.port), 0, 40, 40), 0, 1)
      await datagramsOf(server, 1)
      prove(server)
      ;(server.localOutlet ?? server).send(BYTES, server.trains, 0, 1)
      return (await datagramsOf(client, 1))[0]![0]
    }
    // The second call of an address arrives at its own socket.
    for (const address of [0, 1, 0, 1].map(i => addresses[i]!))
      expect(await call(address)).toBe(`${address}:${server.port}`)
    const trains = addresses.slice(2).flatMap(address => [...outerEndpoint(address, server.port), 0, 40, 40])
    client.send(BYTES, Int32Array.from(trains), 0, addresses.length - 2)
    await until(() => {
      while (server.receive() > 0) prove(server)
      return unbound.length > 0
    })
    expect([unbound[0], await call(addresses.at(-2)!), await call(addresses.at(-1)!)]).toEqual([
      addresses.at(-1),
      `${addresses.at(-2)}:${server.port}`,
      `127.0.0.1:${server.port}`,
    ])
    expect(new Set(unbound).size).toBe(1)
    const other = shim!.socketOpen(4, SOCK_DGRAM, 0)
    onTestFinished(() => void shim!.fdClose(other))
    const SO_REUSEPORT = [1, 15] as const
    shim!.packetOption(other, ...SO_REUSEPORT, 1)
    expect(shim!.socketBind(other, addresses[0]!, server.port)).toBe(-ERRNO.EADDRINUSE)
  })

  it.skipIf(!hasNativePath(shim))(
    titleWithSkipReason(
      'the native way resumes a train in the middle after a full socket',
      !hasNativePath(shim) ? 'the native addon has no cipher' : '',
    ),
    async () => {
      const real = shim!
      const results = [-ERRNO.EIO, null, -ERRNO.EAGAIN, -ERRNO.EIO]
      const udpSend: typeof real.udpSend = (...call) => results.shift() ?? real.udpSend(...call)
      const arenaId = real.bindArena(new Uint8Array(64))
      let isReady = false
      const events = { ready: () => (isReady = true), failed: () => {} }
      const sender = new NativeCarrier(
        Object.create(real, { udpSend: { value: udpSend } }),
        arenaId,
        0,
        events,
      )
      onTestFinished(() => {
        sender.close()
        real.releaseArena(arenaId)
      })
      const receiver = listen('native')
      const trains = Int32Array.of(...outerEndpoint('127.0.0.1', receiver.port), 0, 2_500, 1_000)
      expect(sender.send(BYTES, trains, 0, 1)).toBe(0)
      await until(() => isReady)
      expect(sender.send(BYTES, trains, 0, 1)).toBe(1)
      expect(
        Buffer.concat((await datagramsOf(receiver, 3)).map(([, bytes]) => bytes)).equals(
          BYTES.subarray(0, 2_500),
        ),
      ).toBe(true)
    },
  )

  it.skipIf(!hasNativePath(shim))(
    titleWithSkipReason(
      "the shim's cipher agrees with Node's, and stays inside its memory",
      !hasNativePath(shim) ? 'the native addon has no cipher' : '',
    ),
    () => {
      const key = BYTES.slice(0, 32)
      const jobs = Int32Array.of(0, 0, 0, 0, 0, 7, 100, 1_421, -1, 0x1f_0001)
      const [native, portable] = [new Uint8Array(2_000), new Uint8Array(2_000)]
      nativeCipher(shim!).seal(key, BYTES, native, jobs, 2)
      portableCipher.seal(key, BYTES, portable, jobs, 2)
      expect(native).toEqual(portable)
      for (const job of [
        [-1, 0, 1],
        [0, -1, 1],
        [0, 0, -1],
        [1_990, 1_990, 1],
        [0, 0, 2 ** 31 - 1],
      ])
        for (const call of [shim!.aeadSeal, shim!.aeadOpen])
          expect(call(key, native, native, Int32Array.of(...job, 0, 0), 1)).toBe(-ERRNO.EINVAL)
      expect(shim!.aeadSeal(key, native, native, jobs, 3)).toBe(-ERRNO.EINVAL)
      expect([shim!.aeadOpen(key, BYTES, native, jobs, 1), jobs[JOB_LENGTH]]).toEqual([0, -1])
    },
  )
})

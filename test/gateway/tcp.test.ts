/** The TCP relay between two sockets of Linux, which tcp-ends.py holds. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { type GuestNodeOptions, startGuestNode } from '../../src/node/gateway/network/guest-node.ts'
import type { InetNetwork } from '../../src/node/network/inet-network.ts'
import { openGuest } from '../../src/stack/host/guest/guest.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { esballoc, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { DEAD, describeOutside, OTHER, PUTNEXT, SERVER, SILENT } from '../support/gateway/outside.ts'
import { until } from '../support/until.ts'

const ENDS = fileURLToPath(new URL('tcp-ends.py', import.meta.url))
const FILES_MAX = Number(execFileSync('sh', ['-c', 'ulimit -n']))

async function startRelay(options: GuestNodeOptions = {}) {
  const guest = openGuest()
  const { node, gateway, close } = await startGuestNode(FEATURES, guest, options)
  const { pid } = guest.spawn('sleep', ['infinity'], { stdio: 'ignore' })
  const { arena } = node.loop.runtime
  const counters = () => gateway.counters()['gateway-tcp']!
  return {
    guest,
    tcp: (node.network as InetNetwork).stack.cores.transport.tcp,
    arena,
    counters,
    async play<Result>(args: string[], onPause: () => unknown = () => {}): Promise<Result> {
      const child = spawn('python3', [ENDS, `${pid}`, ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
      onTestFinished(() => void child.kill())
      let result = ''
      for await (result of createInterface(child.stdout)) {
        if (result !== '') continue
        await onPause()
        child.stdin.end()
      }
      await until(() => counters()['connections'] === 0)
      return JSON.parse(result)
    },
    async close(): Promise<void> {
      await close()
      await guest.close()
      expect(arena.state()).toMatchObject({ blocksInUse: 0, viewsInUse: 0, foreignInUse: 0 })
    },
  }
}

const shout: ModuleInfo = {
  name: 'shout',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => ({}),
  close() {},
  write: { put: putnext },
  read: {
    put(q, mp) {
      if (mp.type !== M_DATA) return putnext(q, mp)
      const text = Buffer.from((mp.bytes as Uint8Array).subarray(mp.rptr, mp.wptr)).toString()
      freemsg(mp)
      putnext(q, esballoc(q.stream.runtime.arena, Buffer.from(text.toUpperCase()), () => {})!)
    },
  },
}

describeOutside('the TCP relay', ['python3', 'prlimit'], outside => {
  let relay: Awaited<ReturnType<typeof startRelay>>
  beforeAll(async () => {
    // Only in this file's network: less data fills a socket.
    writeFileSync('/proc/sys/net/ipv4/tcp_wmem', '4096 16384 262144')
    writeFileSync('/proc/sys/net/ipv4/tcp_rmem', '4096 131072 262144')
    relay = await startRelay()
  })
  afterAll(() => relay.close())

  it("fails to connect with the host's errno", async () => {
    const codes = ['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH']
    const addresses = [SERVER.v4, DEAD.v4, '203.0.113.200', SERVER.v6, DEAD.v6, '2001:db8:99::1']
    expect(await relay.play(['errors', ...addresses])).toEqual(Array(2).fill([...codes, ...codes]))
  })

  it.each([SERVER.v4, SERVER.v6])('carries 8 MiB to %s and back without a copy', async address => {
    const copied = (): number => relay.arena.copies.stack.bytes + relay.arena.copies.edge.bytes
    const before = copied()
    expect(await relay.play(['echo', address])).toBe(true)
    expect(copied() - before).toBe(0)
  })

  it('gives the same results as Linux alone in 200 drawn sequences', async () => {
    const [direct, relayed] = await relay.play<[string[][], string[][]]>(['sequences', SERVER.v4, SERVER.v6])
    expect(relayed).toEqual(direct)
    for (const side of [0, 1])
      for (const result of ['read ECONNRESET', 'write ECONNRESET', 'write EPIPE', 'shutdown ENOTCONN'])
        expect(direct.flat()).toContain(`${side} ${result}`)
  })

  it.each(['up', 'down'])('delivers acknowledged data before a reset: %s', async direction => {
    expect(await relay.play(['cut', SERVER.v4, direction])).toEqual([true, 'ECONNRESET'])
  })

  it('ends what would wait for ever: a reset behind unread data, and a connect without an answer', async () => {
    writeFileSync('/proc/sys/net/ipv4/tcp_syn_retries', '1')
    onTestFinished(() => writeFileSync('/proc/sys/net/ipv4/tcp_syn_retries', '6'))
    const program = `import socket; socket.create_connection(('${SILENT.v4}', 9))`
    const waiting = relay.guest.spawn('python3', ['-c', program], { stdio: 'ignore' })
    onTestFinished(() => void waiting.kill('SIGKILL'))
    expect(await relay.play(['blocked', SERVER.v4])).toEqual(['ECONNRESET', 'ECONNRESET'])
    await until(() => relay.counters()['syn-dropped'] === 1 && relay.counters()['connections'] === 0)
  })

  it('frees a connection that only the program has closed, and keeps a half-closed one', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    onTestFinished(() => void vi.useRealTimers())
    const own = await startRelay()
    onTestFinished(own.close)
    own.tcp.settings.keepIdleMs = own.tcp.settings.keepIntervalMs = 200
    const sweep = () =>
      until(() => {
        vi.advanceTimersByTime(60_000)
        return own.counters()['connections'] === 1
      })
    expect(await own.play(['forgotten', SERVER.v4], sweep)).toBe('late')
  })

  it('resets the server if the gateway is killed, so that a part does not look like the whole', async () => {
    const server = createServer().listen(0, SERVER.v4).unref()
    await once(server, 'listening')
    const program = `import socket
end = socket.create_connection(('${SERVER.v4}', ${(server.address() as AddressInfo).port}))
end.send(b'part'); end.recv(1)`
    const [command, ...args] = outside.asUser(...PUTNEXT, 'exec', '--', 'python3', '-c', program)
    const child = spawn(command, args, { cwd: outside.folder, stdio: 'ignore' })
    const [socket] = (await once(server, 'connection')) as [Socket]
    await once(socket, 'data')
    child.kill('SIGKILL')
    await expect(once(socket, 'end')).rejects.toThrow('ECONNRESET')
  })

  it('echoes beside 100 unread downloads, which hold almost no blocks', async () => {
    const isLean = () => until(() => relay.arena.classes[2]!.inUse < 200)
    expect(await relay.play(['stalled', SERVER.v4, 'down', '100'], isLean)).toBe(true)
  })

  it('echoes beside unread uploads that would take all blocks', async () => {
    const taken: Mblk[] = []
    while (relay.arena.isRoomy) taken.push(relay.arena.take(65_536)!)
    // A margin for the blocks that the device holds now.
    for (let i = 0; i < 100; i++) taken.push(relay.arena.take(65_536)!)
    const isLean = () =>
      until(
        () =>
          relay.counters()['parked-bytes']! > 2 ** 23 && relay.arena.classes[2]!.inUse < taken.length + 200,
      )
    expect(await relay.play(['stalled', SERVER.v4, 'up', '100'], isLean)).toBe(true)
    taken.forEach(freemsg)
    expect(relay.counters()['parked-bytes']).toBe(0)
  })

  it.skipIf(FILES_MAX < 11_000)(
    titleWithSkipReason(
      'holds 10,000 connections at once',
      FILES_MAX < 11_000 ? 'too few file descriptors' : '',
    ),
    async () => {
      const holdsAll = () => expect(relay.counters()['connections']).toBe(10_000)
      expect(await relay.play(['many', SERVER.v4, '10000'], holdsAll)).toBe(10_000)
    },
  )

  it('refuses and counts while no descriptor is left', async () => {
    const limit = (files: number): string => `prlimit --pid ${process.pid} --nofile=${files}:`
    const shell = spawn('sh', ['-c', `read a; ${limit(3)}; echo; read a; ${limit(FILES_MAX)}`])
    const exhaust = () => {
      shell.stdin.write('\n')
      return once(shell.stdout, 'data')
    }
    const results = await relay.play(['connect', SERVER.v4, '1'], exhaust).finally(() => shell.stdin.end())
    await once(shell, 'exit')
    expect([results, relay.counters()['no-descriptors']]).toEqual([['ECONNREFUSED'], 1])
    expect(await relay.play(['greet', SERVER.v4])).toBe('hello')
  })

  it("keeps its bound, and pushes a verdict's modules", async () => {
    const fail = (): never => {
      throw new Error('broken')
    }
    const broken = { ...shout, name: 'broken', read: { put: fail } }
    const own = await startRelay({
      limits: { connections: 2 },
      connect: async ({ address }) => ({ modules: [address === OTHER.v4 ? broken : shout] }),
    })
    onTestFinished(own.close)
    expect(await own.play(['connect', SERVER.v4, '3'])).toEqual(['open', 'open', 'ECONNREFUSED'])
    expect(own.counters()['connections-full']).toBe(1)
    expect(await own.play(['greet', OTHER.v4])).toBe('ECONNRESET')
    expect(await own.play(['greet', SERVER.v6])).toBe('HELLO')
  })

  it('delivers what a program wrote before it exited', async () => {
    const own = await startRelay()
    const server = createServer().listen(0, SERVER.v4)
    await once(server, 'listening')
    const accepted = once(server, 'connection') as Promise<[Socket]>
    const program = `import select, socket
end, sent = socket.create_connection(('${SERVER.v4}', ${(server.address() as AddressInfo).port})), 0
while select.select([], [end], [], 0.1)[1]: sent += end.send(bytes(65536), socket.MSG_DONTWAIT)
print(sent)`
    const { stdout, exited } = own.guest.spawn('python3', ['-c', program], { stdio: 'pipe' })
    const [sent, [socket]] = await Promise.all([stdout!.toArray(), accepted, exited])
    server.close()
    await Promise.all([own.close(), once(socket.resume(), 'end')])
    expect(socket.bytesRead).toBe(Number(sent.join('')))
  })
})

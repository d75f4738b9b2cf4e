import { describe, expect, it } from 'vitest'
import { defineProtocol, type ProtocolClaim, type ProtocolPort } from '../../src/entry/transport.ts'
import { trySuccessors } from '../../src/node/modules/reload.ts'
import { msgdsize } from '../../src/stack/streams/mblk/message.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'
import { B4, B6, EXAMPLE, startNetwork } from './network.ts'

function recorder(runtime: Runtime, over: ProtocolClaim, name = 'mine') {
  const seen: string[] = []
  let port!: ProtocolPort
  defineProtocol({
    name,
    over,
    start(given) {
      port = given
      return {
        stop: () => void seen.push('stopped'),
        input: (path, data) => void seen.push(`${msgdsize(data)} from ${path.remote.address}`),
        pathError: (path, error) => void seen.push(`${error.code} for ${path.remote.address}`),
      }
    },
  }).install(runtime)
  return { seen, port }
}

describe.each([
  [{ ip: 254 }, B4, 20, 'ERR_NOT_SUPPORTED'],
  [{ ip: 254 }, B6, 40, 'ERR_NOT_SUPPORTED'],
  [{ udp: 1022 }, B4, 28, 'ERR_CONN_REFUSED'],
  [{ udp: 1022 }, B6, 48, 'ERR_CONN_REFUSED'],
])('a protocol over %o to %s', (over, address, headers, unknown) => {
  it('gets ICMP errors, the path MTU and datagrams, and stops at an exception until a reload', async () => {
    const { world, a, b } = await startNetwork()
    const { seen, port } = recorder(a.runtime, over)
    const path = port.pathTo(address)
    const answerTo = async (bytes: number): Promise<string> => {
      port.send(path, new Uint8Array(bytes))
      await world.run(100)
      return seen.splice(0).join()
    }
    expect(await answerTo(8)).toBe(`${unknown} for ${address}`)
    expect(port.payloadMax(path)).toBe(1_500 - headers)
    expect(await answerTo(1_400)).toBe(`ERR_FRAGMENT_NEEDED for ${address}`)
    expect(port.payloadMax(path)).toBe(1_300 - headers)
    const echo = defineProtocol({
      name: 'echo',
      over,
      start: far => ({
        input(from, data) {
          if (msgdsize(data) === 13) throw new Error('unlucky')
          far.send(from, data)
        },
      }),
    })
    echo.install(b.runtime)
    expect(await answerTo(4_000)).toBe(`4000 from ${address}`)
    expect(await answerTo(13)).toBe('')
    expect(await answerTo(14)).toBe('')
    expect(b.runtime.counters['module-faults']).toBe(1)
    echo.install(b.runtime)
    expect(await answerTo(14)).toBe(`14 from ${address}`)
  })
})

it('stops the former version with its timers', async () => {
  const { world, a } = await startNetwork()
  const { seen, port } = recorder(a.runtime, { ip: 254 })
  for (const ms of [10, 30]) port.timer(() => seen.push(`${ms} ms`)).set(ms)
  await world.run(20)
  expect(() => recorder(a.runtime, { ip: 252 })).toThrow('restart the node')
  recorder(a.runtime, { ip: 254 })
  await world.run(20)
  expect(seen).toEqual(['10 ms', 'stopped'])
})

it('reloads a file of transports', async () => {
  const { world, a } = await startNetwork()
  expect(await world.still(a.reloadModules(EXAMPLE))).toMatchObject([
    { instances: 1, kind: 'protocol' },
    { instances: 1 },
  ])
})

it('refuses a claim that is taken or impossible', async () => {
  const { a } = await startNetwork()
  for (const [over, text] of [
    [{ ip: 6 }, 'mine: IP protocol 6 is taken'],
    [{ ip: 253 }, 'IP protocol 253 is taken'],
    [{ udp: 1021 }, 'UDP port 1021 is taken'],
    [{ ip: 44 }, 'extension header'],
    [{ udp: 0 }, 'from 1 to 65535'],
    [{ ip: 254, udp: 9 }, 'over is'],
  ] as const)
    expect(() => recorder(a.runtime, over)).toThrow(text)
})

it('refuses a changed format before a reload replaces anything', async () => {
  const { a } = await startNetwork()
  const changed = defineProtocol({ name: 'sr', over: { ip: 254 }, start: () => ({ input() {} }) })
  expect(() => trySuccessors(a.runtime, [changed])).toThrow('restart the node')
})

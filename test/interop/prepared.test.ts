/** Nodes on TAP devices that another program owns, as in a lab. */
import { execFile } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { applyLive } from '../../src/features/centre/managed/apply-live.ts'
import { isUnplugged } from '../../src/node/links/carrier.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../support/until.ts'

const isBuilt = existsSync(new URL('../../dist/node/processors/thread.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun', 'ip') || (isBuilt ? '' : 'dist is not built')
const NETNS = `pxq-${process.pid}`
const macOf = (n: number): string => `02:00:00:00:00:0${n}`

const configOf = (n: number, link: object = {}, rest: object = {}) =>
  checkNodeConfig({
    version: 1,
    name: `n${n}`,
    arena: { size: '16MiB' },
    guard: false,
    links: [
      {
        name: 'eth0',
        driver: 'tap',
        device: `tap${n}`,
        netns: NETNS,
        prepared: true,
        mac: macOf(n),
        addresses: [`10.76.0.${n}/24`],
        neighbours: { [`10.76.0.${3 - n}`]: macOf(3 - n) },
        ...link,
      },
    ],
    ...rest,
  })

describe('the keys of a prepared device', () => {
  it.each([
    [{ txqueuelen: 9 }, 'does not change a prepared device'],
    [{ kernel: { bridge: 'br0' } }, 'does not change a prepared device'],
    [{ prepared: false, memory: { folder: '/dev/shm', out: 0, in: 1 } }, 'this needs {prepared: true}'],
    [{ memory: { folder: '/dev/shm', out: 1, in: 1 } }, 'must be different files'],
    [{ neighbours: { n2: macOf(2) } }, 'must be an address'],
    [{ neighbours: { '10.76.0.2': 'ff:ff:ff:ff:ff:ff' } }, 'the hardware address of one host'],
    [{ source: { link: 'self' } }, 'there is no link named self'],
  ])('refuses %j', (link, message) => {
    expect(() => configOf(1, link)).toThrow(message)
  })
})

describe.skipIf(reason !== '')(titleWithSkipReason('a node on a prepared device', reason), () => {
  const nodes: Node[] = []
  const shell = async (line: string): Promise<string> =>
    (await promisify(execFile)('ip', ['netns', 'exec', NETNS, 'sh', '-ec', line])).stdout.trim()
  const makeTap = (n: number, flags = ''): Promise<string> =>
    shell(`ip tuntap add tap${n} mode tap ${flags}; ip link set tap${n} master br0`)
  const ping = async ({ network }: Node, timeoutMs = HANG_MS): Promise<string> =>
    (await network.ping({ address: '10.76.0.2', sequence: 1, bytes: 56, timeoutMs })).kind

  async function start(...settings: Parameters<typeof configOf>): Promise<Node> {
    nodes.push(await Node.start(configOf(...settings)))
    return nodes.at(-1)!
  }

  async function plugIn(): Promise<void> {
    await shell('ip link set tap1 up; ip link set tap2 up')
    await until(
      async () => (await shell('ip -d link show master br0')).match(/state forwarding/g)?.length === 2,
    )
  }

  beforeEach(async () => {
    createNamespace(shim!, NETNS)
    await shell('ip link add br0 up type bridge')
  })

  afterEach(async () => {
    const reports = await Promise.all(nodes.splice(0).map(node => node.close()))
    deleteNamespace(shim!, NETNS)
    expect(reports.every(({ arenaWhole }) => arenaWhole)).toBe(true)
  })

  it('makes no device of its own', async () => {
    await expect(start(1)).rejects.toThrow('there is no device tap1')
  })

  it.each([1, 2])(
    'with %i processors, starts on a cut link, shows the cut, and changes nothing',
    async processors => {
      await makeTap(1, processors === 1 ? '' : 'multi_queue')
      await makeTap(2)
      const node = await start(1, {}, { processors })
      const isCut = () => [node.status().links[0]!.state, isUnplugged(node.links.get('eth0')!.stream)]
      await start(2)
      expect(await ping(node, 1)).toBe('timeout')
      expect(isCut()).toEqual(['down', true])
      await plugIn()
      expect(await ping(node)).toBe('reply')
      expect(isCut()).toEqual(['up', false])
      expect(node.runtime.deviations.read().deviations).toEqual([])
      await nodes.shift()!.close()
      expect(await shell('ip -o link show tap1')).toMatch(/,UP.* master br0/)
    },
  )

  it('passes large frames through shared memory', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-memory-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    for (const n of [1, 2])
      await shell(`ip tuntap add tap${n} mode tap; ip link set tap${n} mtu 9000 master br0`)
    const node = await start(1, { memory: { folder, out: 0, in: 1 } })
    await start(2, { memory: { folder, out: 1, in: 0 } })
    await plugIn()
    const echo = { address: '10.76.0.2', sequence: 1, bytes: 8_000, timeoutMs: HANG_MS }
    expect((await node.network.ping(echo)).kind).toBe('reply')
    const { info, state } = node.links.get('eth0')!.stream.find('bypass')
    expect(info.counters!(state)).toMatchObject({ 'frames-out': 1, 'frames-in': 1 })
  })

  it('takes other neighbours without closing the link', async () => {
    for (const n of [1, 2]) await makeTap(n)
    const node = await start(1, { neighbours: { '10.76.0.2': macOf(9) } })
    await start(2)
    await plugIn()
    const { stream } = node.links.get('eth0')!
    await applyLive(node as never, node['parts'], configOf(1), ['links'])
    expect(node.links.get('eth0')!.stream).toBe(stream)
    expect(await ping(node)).toBe('reply')
  })
})

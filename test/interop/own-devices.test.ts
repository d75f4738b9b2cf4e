/** A node in a user's namespace: it follows its interface, and leaves a device that it did not make as it was. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import type { NodeConfigInput } from '../../src/node/config/config.ts'
import { createNamespace, deleteNamespace, insideNamespace } from '../../src/stack/host/namespace.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import {
  shim as loaded,
  missing,
  missingProgram,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { IFF_NO_PI, IFF_TUN, OFFLOAD_CSUM } from '../../src/stack/host/tun.ts'
import type { Ether } from '../../src/stack/inet/ether/ether.ts'
import { ROOT } from '../project/tree.ts'
import { HANG_MS, until } from '../support/until.ts'

const reason =
  missing('shim', 'namespaces', 'tun', 'ip') || missingProgram('ethtool', 'setpriv', 'ss', 'bash')
const shim = loaded as Shim
const netns = `pxo-${process.pid}`
const path = `/run/netns/${netns}`
const DRIVERS = ['tun', 'tap', 'ethernet'] as const
type Driver = (typeof DRIVERS)[number]

let node: Node | null = null
let children: ChildProcess[]

const ip = (...lines: string[]): string =>
  execFileSync('ip', ['-n', netns, '-d', '-batch', '-'], { input: lines.join('\n'), encoding: 'utf8' })
const inside = (...words: string[]): string =>
  execFileSync('ip', ['netns', 'exec', netns, ...words], { encoding: 'utf8' })

const fileOf = (link: object, more: object = {}): NodeConfigInput =>
  ({
    version: 1,
    name: 'n1',
    arena: { size: '16MiB' },
    guard: false,
    services: { echo: true },
    links: [{ name: 'd0', driver: 'tun', netns, addresses: ['10.77.1.2/24'], ...link }],
    ...more,
  }) as NodeConfigInput

async function start(link: object, more: object = {}): Promise<Node> {
  node = await Node.start(checkNodeConfig(fileOf(link, more)))
  return node
}

/** Makes the device `d0`, and gives the kernel 10.77.1.1 at its far end. */
function prepare(driver: Driver, mtu = 1_500): object {
  const far = driver === 'ethernet' ? 'far' : 'd0'
  ip(
    driver === 'ethernet' ? 'link add d0 type veth peer far' : `tuntap add d0 mode ${driver}`,
    `address add 10.77.1.1/24 dev ${far}`,
    `link set d0 mtu ${mtu} up`,
    `link set ${far} mtu ${mtu} up`,
  )
  return { driver, ...(driver === 'tun' ? {} : { eager: true }) }
}

const status = () => node!.status().links[0]!
const logged = (event: string): string[] =>
  node!.events.since().flatMap(({ name, text }) => (name === event ? [text] : []))

/** A TCP connection of the kernel to the node's echo service. @returns a function that echoes so many bytes */
function dial(): (bytes: number) => Promise<void> {
  const script = 'exec 3<>/dev/tcp/10.77.1.2/7; cat <&3 & exec cat >&3'
  const child = insideNamespace(shim, path, () =>
    spawn('bash', ['-c', script], { stdio: ['pipe', 'pipe', 'ignore'], detached: true }),
  )
  // The whole group, since the reader in the background outlives a connection whose device has gone.
  onTestFinished(() => void spawnSync('bash', ['-c', `kill -KILL -- -${child.pid}`]))
  let missingBytes = 0
  child.stdout.on('data', data => (missingBytes -= data.length))
  return async bytes => {
    missingBytes += bytes
    child.stdin.write(Buffer.alloc(bytes))
    await until(() => missingBytes === 0)
  }
}

/** All that a later user of the device could notice, without the state that depends on a carrier. */
function snapshot(): string {
  const features = inside('ethtool', '-k', 'd0').replaceAll(' [requested on]', '')
  return `${ip('address show d0', 'route show table all dev d0')}${features}`
    .replace(/^.*fe80:.*\n( +valid_lft.*\n)?|^multicast.*\n/gm, '')
    .replace(/NO-CARRIER,|,LOWER_UP| linkdown| tentative| nodad| (qdisc|state) \w+/g, '')
}

describe.skipIf(reason !== '')(titleWithSkipReason('a node in a namespace of the user', reason), () => {
  beforeEach(() => {
    createNamespace(shim, netns)
    children = []
  })

  afterEach(async () => {
    for (const child of children) child.kill('SIGKILL')
    const report = await node?.close()
    node = null
    deleteNamespace(shim, netns)
    expect(report?.arenaWhole ?? true).toBe(true)
  })

  describe.each(DRIVERS)('%s', driver => {
    it('goes down and up with its interface, and a connection survives', async () => {
      await start(prepare(driver))
      const echo = dial()
      await echo(10)
      ip('link set d0 down')
      await until(() => status().state === 'down')
      const ping = await node!.network.ping({
        address: '10.77.1.1',
        sequence: 1,
        bytes: 8,
        timeoutMs: HANG_MS,
      })
      expect(ping).toMatchObject({ kind: 'error', reason: 'no route to the network' })
      ip('link set d0 up')
      await echo(100_000)
      expect(status().state).toBe('up')
      expect(logged('ip.link')).toEqual(['down', 'up'].map(state => `d0 is ${state}, mtu 1500`))
    })

    it('keeps the MTU of the interface, and follows it down and up', async () => {
      await start(prepare(driver, 9_000))
      expect(status().mtu).toBe(9_000)
      const old = dial()
      await old(100_000)
      for (const mtu of [1_300, 9_100]) {
        ip(`link set d0 mtu ${mtu}`, ...(driver === 'ethernet' ? [`link set far mtu ${mtu}`] : []))
        await until(() => logged('ip.link').at(-1) === `d0 is up, mtu ${mtu}`)
        expect(status().mtu).toBe(mtu)
        await old(100_000)
        await dial()(100_000)
      }
      // The kernel's MSS is the node's offer, less the timestamps.
      expect(inside('ss', '-tin')).toContain(` mss:${9_100 - 52} `)
    })

    it('never exceeds the mtu of its file, even if that is 1500', async () => {
      await start({ ...prepare(driver, 9_000), mtu: 1_500 })
      expect(ip('link show d0')).toContain(driver === 'ethernet' ? 'mtu 9000' : 'mtu 1500')
      expect(status().mtu).toBe(1_500)
      ip('link set d0 mtu 1400')
      await until(() => status().mtu === 1_400)
      ip('link set d0 mtu 4000')
      await until(() => status().mtu === 1_500)
    })

    it('follows a new name, and notices the removal without traffic', async () => {
      await start(prepare(driver))
      ip('link set d0 down', 'link set d0 name d1', 'link set d1 up')
      await until(() => logged('tun.renamed').length > 0)
      await dial()(10)
      ip('link delete d1')
      await until(() => status().state === 'device gone')
      await node!.close()
      expect(logged('tun.gone')).toHaveLength(1)
      expect(logged('tun.left-changed')).toEqual([])
    })
  })

  it('starts without a carrier, and is not removed by leaving a bridge', async () => {
    const link = prepare('ethernet')
    ip('link set far down', 'link add br0 type bridge', 'link set d0 master br0')
    await start(link, { routes: [{ to: 'default', via: '10.77.1.1' }] })
    expect(status().state).toBe('no carrier')
    expect(logged('ip.link')).toEqual(['d0 is down, mtu 1500'])
    ip('link set d0 nomaster', 'link set far up')
    await dial()(10)
    ip('link set far down')
    await until(() => status().state === 'no carrier')
  })

  it('with ignoreDown, reports the state and keeps its routes', async () => {
    await start({ ...prepare('ethernet'), ignoreDown: true })
    ip('link set far down')
    await until(() => status().state === 'no carrier')
    expect(logged('ip.link')).toEqual([])
  })

  it('with ignoreDown, still asks for a lease when the carrier is back', async () => {
    await start({ ...prepare('ethernet'), ignoreDown: true, dhcp: true }, { services: {} })
    const ether = node!.links.get('d0')!.stream.find('ether').state as Ether
    const linkUp = vi.spyOn(ether.dhcp!, 'linkUp')
    ip('link set far down')
    await until(() => status().state === 'no carrier')
    ip('link set far up')
    await until(() => linkUp.mock.calls.length > 0)
    expect(logged('ip.link')).toEqual([])
  })

  it('keeps working on a device that moves to another namespace', async () => {
    await start({ netns: undefined })
    execFileSync('ip', ['link', 'set', 'd0', 'netns', netns])
    ip('address add 10.77.1.1/24 dev d0', 'link set d0 up')
    await until(() => logged('tun.not-followed').length > 0)
    await dial()(10)
  })

  const KERNEL = {
    addresses: ['10.77.1.1/24', '10.77.1.9/24', 'fd77::1/64'],
    routes: [{ to: '10.99.0.0/16', via: '10.77.1.2' }, { to: 'fd99::/64' }],
  }
  const CHANGES = { mtu: 1_400, txqueuelen: 77, kernel: KERNEL }

  it.each([
    ['tun', 1, ['link set d0 mtu 9000', 'address add fd55::1/64 dev d0']],
    ['tun', 1, ['link set d0 up', 'route add 10.55.0.0/16 dev d0']],
    [
      'tun',
      2,
      ['link set d0 mtu 9000 up', 'address add 10.77.1.1/24 dev d0', 'route add 10.99.0.0/16 via 10.77.1.2'],
    ],
    ['tap', 1, ['link add br0 type bridge', 'link add br1 type bridge', 'link set d0 master br1']],
  ])('leaves a %s device as it was, with %d processors, after %j', async (driver, processors, lines) => {
    ip(`tuntap add d0 mode ${driver} ${processors > 1 ? 'multi_queue' : 'pi'}`, ...lines)
    const before = snapshot()
    const kernel = driver === 'tap' ? { ...KERNEL, bridge: 'br0' } : KERNEL
    await start({ ...CHANGES, driver, kernel }, { processors })
    expect(snapshot()).toMatch(/mtu 1400.*qlen 77.*10\.99\.0\.0.*tx-checksumming: on/s)
    await node!.close()
    expect(logged('tun.left-changed')).toEqual([])
    expect(snapshot()).toBe(before)
    const astray = { ...kernel, routes: [...KERNEL.routes, { to: '10.98.0.0/16', via: '192.0.2.9' }] }
    await expect(start({ ...CHANGES, driver, kernel: astray })).rejects.toThrow('link d0: ')
    expect(snapshot()).toBe(before)
  })

  it('puts back the offloads and header size of the last reader, and keeps later changes of the user', async () => {
    prepare('tun')
    const open = (): number => shim.tunOpen(path, 'd0', IFF_TUN | IFF_NO_PI)
    const first = open()
    expect([shim.tunOffload(first, OFFLOAD_CSUM), shim.tunVnetHdrSize(first, 12)]).toEqual([0, 0])
    shim.fdClose(first)
    await start({ mtu: 1_400 })
    ip('link set d0 mtu 1300')
    await node!.close()
    expect(snapshot()).toMatch(/mtu 1300.*tx-checksumming: on.*tx-tcp-segmentation: off/s)
    const next = open()
    expect(shim.tunGetVnetHdrSize!(next)).toBe(12)
    shim.fdClose(next)
  })

  it('restores IPv4 at once, and IPv6 when the MTU allows it again', async () => {
    await start(CHANGES)
    ip('link set d0 down', 'link set d0 mtu 1000 up')
    await until(() => ip('route').includes('10.99.0.0/16'))
    ip('link set d0 mtu 1400')
    await until(() => ip('route show table all').includes('fd99::/64'))
    expect(logged('tun.not-restored')).toEqual([])
  })

  it('follows the interface on every processor', async () => {
    await start(prepare('ethernet', 9_000), { processors: 2 })
    const echoes = Array.from({ length: 8 }, dial)
    await Promise.all(echoes.map(echo => echo(50_000)))
    ip('link set d0 down', 'link set d0 mtu 1300 up', 'link set far mtu 1300')
    await until(() => logged('ip.link').at(-1) === 'd0 is up, mtu 1300')
    await Promise.all(echoes.map(echo => echo(50_000)))
  })

  /** Runs a node in a process of its own, inside the namespace. @returns once it is ready, or has ended */
  async function run(link: object, more: object, prefix: string[] = [], last = 'setInterval(() => {}, 1e6)') {
    const file = JSON.stringify(fileOf({ netns: undefined, ...link }, more))
    const program = `const { Node, checkNodeConfig } = await import('putnext/node')
      await Node.start(checkNodeConfig(${file})).then(() => console.log('ready'), e => console.log(e.hint))
      ${last}`
    const [command, ...words] = [...prefix, process.execPath, '--input-type=module', '-e', program]
    const child = insideNamespace(shim, path, () =>
      spawn(command!, words, { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] }),
    )
    children.push(child)
    const ended = once(child, 'exit')
    const said = String((await once(child.stdout, 'data'))[0]).trim()
    const kill = async (): Promise<unknown> => child.kill('SIGKILL') && ended
    return { said, ended, kill }
  }

  it.each([false, '1m'])('returns the device if the program just exits, with guard: %s', async guard => {
    ip('tuntap add d0 mode tun')
    const before = snapshot()
    const { said, ended } = await run(CHANGES, { guard }, [], 'process.exit()')
    await ended
    expect([said, snapshot()]).toEqual(['ready', before])
  })

  it.each([
    ['answers on the device', {}],
    ['must not answer on the device', { modules: ['./docs/examples/modules/black-hole.mjs'] }],
  ])('after SIGKILL, a guard that %s returns it', async (_, link) => {
    ip('tuntap add d0 mode tun')
    const before = snapshot()
    const killed = await run({ ...CHANGES, ...link }, { guard: '200ms' })
    expect(killed.said).toBe('ready')
    await killed.kill()
    await until(() => !ip('link show d0').includes('qlen 77'))
    await until(() => snapshot() === before)
  })

  it.each([
    ['the same', CHANGES, netns],
    ['another', {}, undefined],
  ])('after SIGKILL, a node with %s setup returns the device', async (_, link, named) => {
    ip('tuntap add d0 mode tun', 'link set d0 mtu 9000')
    const before = snapshot()
    await (await run({ ...CHANGES, netns: named }, { guard: '1m' })).kill()
    await start(link)
    expect(status().mtu).toBe(link === CHANGES ? 1_400 : 9_000)
    await node!.close()
    expect(snapshot()).toBe(before)
  })

  it('needs no capability on a prepared device of its user, and names the command that is missing', async () => {
    const powerless = ['setpriv', '--bounding-set', '-all']
    const link = { mtu: 1_500, kernel: { addresses: ['10.77.1.1/24'], routes: [{ to: '10.99.0.0/16' }] } }
    ip(
      `tuntap add d0 mode tun user ${process.geteuid!()}`,
      'address add 10.77.1.1/24 dev d0',
      'link set d0 up',
    )
    const before = snapshot()
    const refused = await run(link, {}, powerless, '')
    expect(refused.said).toContain('run "ip route add 10.99.0.0/16 dev d0" as root')
    await refused.ended
    expect(snapshot()).toBe(before)
    ip('route add 10.99.0.0/16 dev d0')
    expect((await run(link, {}, powerless)).said).toBe('ready')
    await dial()(10)
  })
})

/** The service `boot` on whole nodes in virtual time. The node `head` is 10.0.0.1. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { replaceFile } from '../../src/distributed/base/whole-file.ts'
import { certifiedKeyOf } from '../../src/distributed/trust/certificates/issue.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { BootReply } from '../../src/features/boot/service/contract.ts'
import { DatagramPort } from '../../src/features/boot/service/datagrams.ts'
import { parseAddressWord } from '../../src/features/boot/service/settings.ts'
import { describeAccess } from '../../src/features/trust/access.ts'
import { joinAuthority } from '../../src/features/trust/service/authority/client/join.ts'
import type { NodeConfigInput } from '../../src/node/config/config.ts'
import { ownAddress } from '../../src/node/network/live-addresses.ts'
import { webCall } from '../../src/node/services/http1/client.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { trustOf } from '../../src/stack/transport/trust.ts'
import { dhcpReply, dhcpRequest, pxe, tftpAck, tftpRequest } from '../support/boot.ts'
import { TestAuthority } from '../support/trust.ts'

const MAC = '02:00:00:00:00:02'
const DHCP = { subnet: '10.0.0.0/24', pool: '10.0.0.100-10.0.0.101', lease: '10m' }
const KERNEL = Buffer.from(Array.from({ length: 600_000 }, (_, i) => i % 251))
let world: World

beforeEach(() => {
  world = new World()
})
afterEach(() => world.end())

const link = (more: object, wire = 'lan') => ({ name: wire, driver: 'wire', wire, ethernet: true, ...more })
const start = (name: string, links: object[], more: object = {}) =>
  world.start(
    checkNodeConfig({
      version: 1,
      from: 'anyone',
      name,
      arena: { size: '16MiB' },
      control: false,
      links,
      ...more,
    } as unknown as NodeConfigInput),
  )
const HEAD_LINK = link({ addresses: ['10.0.0.1/24'] })
const startHead = (options: object, links = [HEAD_LINK]) =>
  start('head', links, { services: { boot: { directory: '/boot', ...options } } })
const startClient = (mac = MAC) => start('pc', [link({ mac, dhcp: true })])
const counters = () => world.node('head').counters()['boot']!

async function startPair(options: object = {}): Promise<void> {
  const { disk } = await startHead(options)
  await world.until(replaceFile(disk, '/boot/kernel', KERNEL))
  await world.until(replaceFile(disk, '/boot/a', Buffer.of(7)))
  await start('pc', [link({ addresses: ['10.0.0.2/24'] })])
}

const get = (path: string, method = 'GET') =>
  world.until(webCall(world.node('pc'), new URL(`http://10.0.0.1:6980${path}`), { method }))

/** A UDP port of the node `pc`. Each call sends a datagram, to the server's last port by default, and collects the answers. */
function talker(ownPort: number) {
  const came: Buffer[] = []
  let last = 0
  const port = new DatagramPort(world.node('pc').runtime, ownPort, (bytes, from) => {
    came.push(bytes)
    last = from.port
  })
  const send = (bytes: Buffer, to = last): void =>
    port.send(bytes, { remote: parseAddressWord('10.0.0.1'), port: to, local: 0, link: 0 })
  const talk = async (bytes: Buffer | null, to = last, ms = 100): Promise<Buffer[]> => {
    if (bytes !== null) send(bytes, to)
    await world.run(ms)
    return came.splice(0)
  }
  return Object.assign(talk, { send, [Symbol.dispose]: () => port.close() })
}

const blocksOf = (messages: Buffer[]): number[] => messages.map(one => one.readUInt16BE(2))

describe('boot: DHCP', () => {
  it('our client gets an address and renews it; the lease survives a loss of power', async () => {
    await startHead({ dhcp: DHCP })
    await startClient()
    await world.run(3_600_000)
    expect([ownAddress(world.node('pc')), counters()['dhcp-offers']]).toEqual(['10.0.0.100', 1])
    expect(counters()['dhcp-acks']).toBeGreaterThan(10)
    await world.losePower('head')
    await world.stop('pc')
    const head = await startHead({ dhcp: DHCP })
    await startClient('02:00:00:00:00:03')
    await world.run(10_000)
    expect(head.boot!.list().leases).toMatchObject([
      { mac: MAC, address: '10.0.0.100', state: 'bound', hostName: 'pc' },
      { address: '10.0.0.101', state: 'bound' },
    ])
  })

  it('a step of the clock neither ends nor extends a lease', async () => {
    const head = await startHead({ dhcp: DHCP })
    await startClient()
    await world.run(10_000)
    const leftMs = (): number => {
      const { leases, nowMs } = head.boot!.list()
      return leases[0]!.untilMs! - nowMs
    }
    const before = leftMs()
    expect(before).toBeGreaterThan(0)
    for (const stepMs of [86_400_000, -86_400_000, 0]) {
      world.machine('head').wallErrorMs = stepMs
      expect(leftMs()).toBe(before)
    }
  })

  it('gives out no address that it cannot save', async () => {
    await startHead({ dhcp: DHCP })
    const { settings } = world.machine('head').disk
    const { sizeBytes } = settings
    settings.sizeBytes = 0
    const pc = await startClient()
    await world.run(5_000)
    expect([ownAddress(pc), counters()['dhcp-acks']]).toEqual([null, 0])
    settings.sizeBytes = sizeBytes
    await world.run(60_000)
    expect(ownAddress(pc)).toBe('10.0.0.100')
  })

  it('answers only on links that are named or that fit', async () => {
    const links = [link({ addresses: ['10.5.0.1/24'] }, 'office'), HEAD_LINK]
    await expect(startHead({}, links)).rejects.toThrow('not clear on which link')
    await expect(startHead({ links: 'eth7' }, links)).rejects.toThrow('no link eth7')
    await startHead({ dhcp: DHCP }, links)
    const [pc, other] = [await startClient(), await start('other', [link({ dhcp: true }, 'office')])]
    await world.run(10_000)
    expect([ownAddress(pc), ownAddress(other)]).toEqual(['10.0.0.100', null])
  })

  it("does not count a lab's internal link", async () => {
    const head = await startHead({}, [link({ addresses: ['10.7.0.1/32'] }, 'self'), HEAD_LINK])
    expect(head.boot!.list().links).toEqual(['lan'])
  })

  it('answers a relay at its port, and firmware at port 4011, but no relay of a foreign network', async () => {
    await startPair({ anyone: true })
    using relay = talker(67)
    using firmware = talker(4011)
    const discover = { type: 1, mac: MAC, options: pxe(7) }
    expect((await relay(dhcpRequest({ ...discover, relay: '10.0.0.2' }), 67)).map(dhcpReply)).toMatchObject([
      { type: 2 },
    ])
    expect((await firmware(dhcpRequest({ ...discover, type: 3 }), 4011)).map(dhcpReply)).toMatchObject([
      { type: 5, file: 'ipxe.efi' },
    ])
    await relay(dhcpRequest({ ...discover, relay: '10.8.0.1' }), 67)
    expect(counters()).toMatchObject({ 'dhcp-offers': 1, 'dhcp-ignored': 1 })
  })
})

describe('boot: TFTP', () => {
  it('RFC 7440: goes on after the acknowledged block, repeats after a timeout only, and gives up', async () => {
    await startPair()
    using talk = talker(5_000)
    const request = tftpRequest(
      1,
      '/kernel',
      'OCTET',
      'BlkSize',
      65_000,
      'windowsize',
      3,
      'timeout',
      2,
      'tsize',
      0,
      'x',
      1,
    )
    expect(await talk(request, 69)).toEqual([
      tftpRequest(6, 'blksize', 1_468, 'windowsize', 3, 'timeout', 2, 'tsize', 600_000),
    ])
    expect(await talk(request, 69)).toEqual([])
    expect(blocksOf(await talk(tftpAck(0)))).toEqual([1, 2, 3])
    expect(blocksOf(await talk(tftpAck(1)))).toEqual([2, 3, 4])
    expect([await talk(tftpAck(1)), await talk(tftpAck(9))]).toEqual([[], []])
    expect(blocksOf(await talk(null, 0, 2_000))).toEqual([2, 3, 4])
    await world.run(20_000)
    expect(counters()).toMatchObject({ 'tftp-given-up': 1, 'tftp-repeats': 5 })
  })

  it('counts on from 0 after block 65,535, and ends with an empty block', async () => {
    await startPair()
    using talk = talker(5_000)
    await talk(tftpRequest(1, 'kernel', 'octet', 'blksize', 8, 'windowsize', 64), 69)
    const data: Buffer[] = []
    for (
      let window = await talk(tftpAck(0));
      window.length > 0;
      window = await talk(tftpAck(data.length), undefined, 5)
    )
      data.push(...window)
    expect([data.length, blocksOf(data.slice(65_534, 65_537))]).toEqual([75_001, [65_535, 0, 1]])
    expect([Buffer.concat(data.map(one => one.subarray(4))).equals(KERNEL), counters()['tftp-sent']]).toEqual(
      [true, 1],
    )
  })

  it('RFC 1350 §6: answers the next request from the same port at once', async () => {
    await startPair()
    using talk = talker(5_000)
    const request = tftpRequest(1, 'a', 'octet')
    expect(blocksOf(await talk(request, 69))).toEqual([1])
    for (const last of [tftpAck(1), Buffer.from('\0\x05\0\0\0')]) {
      talk.send(last)
      expect(blocksOf(await talk(request, 69))).toEqual([1])
    }
    // The last acknowledgment is lost.
    expect(blocksOf(await talk(tftpRequest(1, 'kernel', 'octet'), 69))).toEqual([1])
  })

  it('refuses writing, hidden files and ways out of the folder', async () => {
    await startPair({ dhcp: DHCP })
    using talk = talker(5_000)
    for (const path of ['../boot/kernel', '..\\boot\\kernel', '.leases.lock', '', 'none'])
      expect(await talk(tftpRequest(1, path, 'octet'), 69)).toEqual([
        Buffer.from('\0\x05\0\x01no such file\0'),
      ])
    expect(blocksOf(await talk(tftpRequest(2, 'kernel', 'octet'), 69))).toEqual([2])
    expect(blocksOf(await talk(tftpRequest(1, 'kernel', 'mail'), 69))).toEqual([4])
  })
})

describe('boot: HTTP', () => {
  const machines = { pc1: { mac: MAC, labels: { role: 'web' }, groups: ['web'], arguments: 'quiet' } }

  it('serves the image, and a script and an answer to admitted machines', async () => {
    const fixed = { mac: '02:00:00:00:00:09', address: '10.0.0.9' }
    await startPair({ machines: { ...machines, fixed }, arguments: 'console=ttyS0', centre: '10.0.0.7' })
    expect((await get('/boot/files/kernel')).body.equals(KERNEL)).toBe(true)
    expect(`${(await get('/boot/ipxe?mac=02-00-00-00-00-02')).body}`).toContain(
      `/boot/files/kernel initrd=initrd putnext.boot=http://10.0.0.1:6980 putnext.mac=${MAC} console=ttyS0 quiet\n`,
    )
    expect(`${(await get('/boot/ipxe?mac=02:00:00:00:00:03')).body}`).toMatch(/not listed.*\nexit 1/)
    expect(JSON.parse(`${(await get(`/boot/node.json?mac=${MAC}`)).body}`)).toEqual({
      ...{ version: 1, name: 'pc1', labels: { role: 'web' }, centre: ['10.0.0.7'] },
      ...{ trusted: [], authority: null, root: null },
    })
    const refused = {
      'node.json?mac=02:00:00:00:00:03': 403,
      [`node.json?mac=${fixed.mac}`]: 403,
      'node.json': 400,
      'files/..%2fboot%2fkernel': 400,
      'files/none': 404,
    }
    for (const [path, status] of Object.entries(refused))
      expect([path, (await get(`/boot/${path}`)).status]).toEqual([path, status])
  })

  it('answers machines of other networks only if the options list them', async () => {
    const routes = [{ to: 'default', link: 'lan' }]
    await start('pc', [link({ addresses: ['10.3.0.2/24'] })], { routes })
    for (const [networks, status] of [
      [[], 403],
      ['10.3.0.0/16', 200],
    ]) {
      await start('head', [HEAD_LINK], {
        routes,
        services: { boot: { directory: '/boot', anyone: true, networks } },
      })
      expect((await get(`/boot/node.json?mac=${MAC}`)).status).toBe(status)
      await world.stop('head')
    }
  })

  function trustedHead(allow: object = {}) {
    const ca = new TestAuthority(() => world.machine('head').wallMs())
    const { chain: certificate, key } = certifiedKeyOf(ca.authority)
    return start('head', [HEAD_LINK], {
      trust: { ...ca.config('head', { names: ['10.0.0.1'] }), allow },
      services: {
        echo: true,
        authority: { directory: '/ca', certificate, key },
        boot: { directory: '/boot', machines },
      },
    })
  }

  it('a machine joins at each boot under its name; only the use of a new code revokes the last certificate', async () => {
    const head = await trustedHead()
    const startPc = (more = {}) => start('pc', [link({ addresses: ['10.0.0.2/24'] })], more)
    const pc = await startPc()
    const ask = async (more = '') =>
      JSON.parse(`${(await get(`/boot/node.json?mac=${MAC}${more}`)).body}`) as BootReply
    const join = ({ authority, root, code }: BootReply) =>
      world.until(joinAuthority(pc, { authority: authority!, root: root!, code: code! }))
    const states = () =>
      head
        .authority!.list()
        .certificates.filter(({ name }) => name === 'pc1')
        .map(({ revoked, groups }) => `${groups} ${revoked?.reason}`)
    const first = await ask()
    await join(first)
    await expect(join(first)).rejects.toThrow('used already')
    expect((await ask('&joined=1')).code).toBeUndefined()
    const second = await ask()
    expect(states()).toEqual(['web undefined'])
    const { root, chain: certificate, key } = await join(second)
    expect(states()).toEqual(['web 4', 'web undefined'])
    // The revocation names the node, and must not hit the certificate of the same second.
    await world.stop('pc')
    const { runtime } = await startPc({ trust: { root, certificate, key } })
    const tcp = TcpConnection.connect(runtime, { address: '10.0.0.1', port: 7 })
    trustOf(runtime)!.seal(tcp.stream, { role: 'client', serverName: '10.0.0.1' })
    tcp.write(Buffer.from('hi'))
    await world.run(100)
    expect(tcp.fill(Buffer.alloc(2), 0, 2)).toBe(2)
    tcp.close()
  })

  it.each([
    [{}, 'open'],
    [{ boot: ['node:*'] }, 'closed'],
  ])('with trust and the rules %j, its ports are %s, and the node says so', async (allow, state) => {
    const head = await trustedHead(allow)
    const { ports } = await world.still(describeAccess(head))
    expect(ports.filter(({ service }) => service === 'boot').map(one => `${one.port} ${one.state}`)).toEqual(
      [67, 69, 4011, 6980].map(port => `${port} ${state}`),
    )
    expect(head.boot === null).toBe(state === 'closed')
  })
})

/** A kernel and a stack with the same links, addresses, routes and UDP echo service. */
import { execFileSync } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { closeSync, readSync, writeSync } from 'node:fs'
import { formatAddress, fromWords } from '../../../src/stack/base/address/address.ts'
import { chainOf, flat } from '../../../src/stack/checks/testing/messages.ts'
import { makeTestRuntime } from '../../../src/stack/checks/testing/runtime.ts'
import { hasNestedOffload, NestedOffload } from '../../../src/stack/driver/nested-offload.ts'
import { readVirtioHeader, VIRTIO_HEADER_SIZE, writeVirtioHeader } from '../../../src/stack/driver/virtio.ts'
import { createNamespace, deleteNamespace, insideNamespace } from '../../../src/stack/host/namespace.ts'
import { setSysctl } from '../../../src/stack/host/sysctl.ts'
import { shim } from '../../../src/stack/host/testing/requirements.ts'
import { OFFLOAD_USO4, openTun } from '../../../src/stack/host/tun.ts'
import { InetStack } from '../../../src/stack/inet/stack.ts'
import { LINK_CSUM, LINK_TSO4, LINK_TSO6, LINK_USO } from '../../../src/stack/streams/link-info.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import { Stream } from '../../../src/stack/streams/stream.ts'
import * as unit from '../../../src/stack/transport/unitdata.ts'
import { TestLink } from '../../support/inet/test-link.ts'
import { until } from '../../support/until.ts'
import { bytesOf, ECHO_PORT, Sender } from './sender.ts'

/** All packets arrive on the first link. */
const LINKS = [
  { name: 'wide', mtu: 1_500, addresses: ['10.1.0.1/16', '240.1.0.1/16', 'fd00:1::1/64', 'fe80::1/64'] },
  {
    name: 'narrow',
    mtu: 1_300,
    addresses: ['10.2.0.1/16', 'fd00:2::1/64', 'fd00:3::1/127', 'fd00:4::1/112'],
  },
  { name: 'tiny', mtu: 300, addresses: ['10.3.0.1/16'] },
] as const
const ROUTES = ['250.0.0.0/8', '0.0.0.0/8', '169.254.0.0/16']

/** Whatever depends on time or chance is off. A namespace inherits `ipv4.conf` from the machine, so that is set too. */
const SETTINGS = {
  'ipv4.icmp_ratemask': 0,
  'ipv4.ipfrag_time': 3_600,
  ...Object.fromEntries(
    Object.entries({ rp_filter: 0, accept_local: 0, route_localnet: 0, send_redirects: 1 }).flatMap(
      ([key, value]) => ['all', 'default'].map(links => [`ipv4.conf.${links}.${key}`, value]),
    ),
  ),
  'ipv6.icmp.ratemask': '',
  'ipv6.icmp.ratelimit': 0,
  'ipv6.ip6frag_time': 3_600,
  'ipv6.auto_flowlabels': 0,
  'ipv6.conf.default.addr_gen_mode': 1,
  'ipv6.conf.default.router_solicitations': 0,
}
const MARKER_PORT = 9_999

export interface Setup {
  readonly isRouter: boolean
  /** Whether the links take super-packets and unfinished checksums. They always bring them. */
  readonly offload: boolean
}

/** What one packet caused. Packets begin with a virtio header. */
export interface Effects {
  readonly sent: { readonly link: string; readonly packet: Buffer }[]
  /** The datagrams that the echo service got. */
  readonly received: { readonly from: string; readonly data: Uint8Array }[]
}

export interface Side {
  offer(packet: Uint8Array): Effects | Promise<Effects>
  close(): void
}

/** A write to a TUN device returns when the kernel has answered or forwarded. Only the socket needs a marker. */
export async function startKernel({ isRouter, offload }: Setup): Promise<Side & { hasUso: boolean }> {
  const name = `pxs-${process.pid}`
  const namespace = createNamespace(shim!, name)
  const undo: (() => void)[] = [() => deleteNamespace(shim!, name)]
  const close = (): void => {
    for (const step of undo.reverse()) step()
  }
  try {
    const role = { 'ipv4.ip_forward': Number(isRouter), 'ipv6.conf.all.forwarding': Number(isRouter) }
    for (const [key, value] of Object.entries<number | string>({ ...SETTINGS, ...role }))
      setSysctl(shim!, namespace, `net.${key}`, value)
    const devices = LINKS.map(link => {
      const device = openTun(shim!, { name: link.name, namespace, offload })
      undo.push(() => closeSync(device.fd))
      return device
    })
    // A kernel that cannot send super-datagrams does not take them either.
    const probe = openTun(shim!, { name: 'probe', namespace })
    closeSync(probe.fd)
    const hasUso = (probe.offloads & OFFLOAD_USO4) !== 0
    const commands = LINKS.flatMap(link => [
      `link set ${link.name} mtu ${link.mtu} up`,
      ...link.addresses.map(one => `address add ${one} dev ${link.name}`),
    ])
    const input = ['link set lo up', ...commands, ...ROUTES.map(to => `route add ${to} dev narrow`), ''].join(
      '\n',
    )
    execFileSync('ip', ['-netns', name, '-batch', '-'], { input })

    // With this lookup, Node binds and sends before the call returns.
    const socket = createSocket({ type: 'udp6', lookup: (address, _, done) => done(null, address, 6) })
    undo.push(() => socket.close())
    const received: Effects['received'] = []
    socket.on('message', (data, { address, port }) => {
      if (port === MARKER_PORT) return void socket.emit('marker')
      received.push({ from: address.replace(/^::ffff:|%.*/, ''), data })
      // The service has no name for the link of a link-local address in this process's namespace.
      if (port !== 0 && !address.startsWith('fe80')) socket.send(data, port, address, () => {})
    })
    insideNamespace(shim!, namespace, () => socket.bind({ address: '::', port: ECHO_PORT, exclusive: true }))

    const buffer = Buffer.alloc(70_000)
    const read = (fd: number): Buffer | null => {
      try {
        return Buffer.from(buffer.subarray(0, readSync(fd, buffer)))
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null
        throw error
      }
    }
    const marker = new Sender(4, 0).udp(1, { ports: [MARKER_PORT, ECHO_PORT] })
    const offer = async (packet: Uint8Array): Promise<Effects> => {
      writeSync(devices[0]!.fd, packet)
      writeSync(devices[0]!.fd, marker)
      await once(socket, 'marker')
      const sent: Effects['sent'] = []
      for (const { fd, name: link } of devices)
        for (let one = read(fd); one !== null; one = read(fd))
          if (!isMld(one)) sent.push({ link, packet: one })
      return { sent, received: received.splice(0) }
    }

    // The kernel finishes the work on an IPv6 address later.
    const own = LINKS.flatMap(link =>
      link.addresses.filter(one => one.includes(':')).map(one => one.split('/')[0]!),
    )
    for (const address of [...own, ...(isRouter ? ['fd00:1::', 'fd00:2::', 'fd00:4::', 'fe80::'] : [])]) {
      const ping = new Sender(6, 0).ping(8, { to: address })
      const isReply = ({ packet }: Effects['sent'][number]): boolean =>
        packet[VIRTIO_HEADER_SIZE + 40] === 129
      await until(async () => (await offer(ping)).sent.some(isReply), `an answer from ${address}`)
    }
    return { offer, close, hasUso }
  } catch (error) {
    close()
    throw error
  }
}

/** The kernel reports its groups when it likes. */
function isMld(packet: Buffer): boolean {
  const destination = packet.subarray(VIRTIO_HEADER_SIZE + 24, VIRTIO_HEADER_SIZE + 40)
  return packet[VIRTIO_HEADER_SIZE]! >> 4 === 6 && destination.equals(Uint8Array.from(bytesOf('ff02::16')))
}

/** A node's stack in virtual time. Its links treat the virtio header with the code of the TUN driver. */
export function startStack({ isRouter, offload }: Setup): Side {
  const test = makeTestRuntime()
  const { arena, runtime } = test
  const stack = new InetStack(runtime)
  const sent: Effects['sent'] = []
  const links = LINKS.map(({ name, mtu, addresses }) => {
    const capabilities = offload ? LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO : 0
    const link = new TestLink(runtime, { mtu, capabilities })
    link.onPacket = mp => {
      const packet = Buffer.concat([Buffer.alloc(VIRTIO_HEADER_SIZE), flat(mp)])
      mp.csumStart += VIRTIO_HEADER_SIZE
      writeVirtioHeader(packet, 0, mp)
      freemsg(mp)
      sent.push({ link: name, packet })
    }
    stack.attachLink(link.stream, { name, addresses })
    return link
  })
  for (const prefix of ROUTES) stack.addRoute({ prefix, interface: 'narrow' })
  stack.setForwarding(isRouter)
  stack.setErrorLimit({ burst: 10_000, perDestinationBurst: 10_000 })
  const service = Stream.open(runtime, 'udp', { options: { family: 6, bind: { port: ECHO_PORT } } })
  const nested = new NestedOffload(mp => links[0]!.bringMessage(mp))
  test.settle()

  const echo = (): Effects['received'] => {
    const received: Effects['received'] = []
    for (let mp = service.getmsg(); mp !== null; mp = service.getmsg()) {
      const words = arena.words.subarray(unit.unitdataAt(mp))
      const [w0, w1, w2, w3] = words.subarray(unit.REMOTE)
      const from = formatAddress(fromWords(words[unit.FAMILY] as 4 | 6, w0!, w1!, w2!, w3!)).replace(
        /%.*/,
        '',
      )
      received.push({ from, data: flat(mp.cont!) })
      words[unit.KIND] = unit.UNITDATA_REQ
      words.fill(0, unit.LOCAL, unit.LOCAL + 4)
      for (const field of [unit.INTERFACE, unit.HOP_LIMIT, unit.TRAFFIC_CLASS, unit.FLAGS]) words[field] = 0
      if (words[unit.REMOTE_PORT] === 0 || from.startsWith('fe80') || !service.putmsg(mp)) freemsg(mp)
    }
    return received
  }
  return {
    offer(packet) {
      const mp = chainOf(arena, packet, [], 64)
      if (readVirtioHeader(mp, packet.length) !== null) freemsg(mp)
      else if (hasNestedOffload(mp, 0)) nested.finish(mp, 0)
      else links[0]!.bringMessage(mp)
      test.settle()
      const received = echo()
      test.settle()
      const place = ({ link }: Effects['sent'][number]): number =>
        LINKS.findIndex(({ name }) => name === link)
      return { sent: sent.splice(0).sort((a, b) => place(a) - place(b)), received }
    },
    close() {
      service.close()
      stack.close()
      test.finish()
    },
  }
}

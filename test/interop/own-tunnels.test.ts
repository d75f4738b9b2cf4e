/** The manual's VXLAN driver against the kernel's VXLAN, over a TUN device with offloads. */
import { execFile, execFileSync } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import type { Tun } from '../../src/stack/driver/tun.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { LINK_USO } from '../../src/stack/streams/link-info.ts'
import { HANG_MS, until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip') || missingProgram('python3')
const BYTES = 500_000
/** IPv6, and TCP with timestamps and SACK. */
const HEADERS_MAX = 100

/** Prints whether the service `echo` returns every byte. */
const ECHO = `
import os, socket, sys, threading
data = os.urandom(${BYTES}); s = socket.create_connection((sys.argv[1], 7))
threading.Thread(target=lambda: (s.sendall(data), s.shutdown(socket.SHUT_WR))).start()
print(s.makefile('rb').read() == data)
`

/** The VNI, and the outer addresses of the kernel and the node. The first two share their addresses, and all one port. */
const NETWORKS = [
  [1, '192.0.2.1', '192.0.2.2'],
  [2, '192.0.2.1', '192.0.2.2'],
  [3, 'fd00::1', 'fd00::2'],
] as const

describe.skipIf(reason !== '')(titleWithSkipReason("VXLAN with the kernel's", reason), () => {
  const netns = `pxvx-${process.pid}`
  const ip = (lines: string): unknown =>
    execFileSync('ip', ['-n', netns, '-batch', '-'], { input: lines, stdio: 'pipe' })
  let node: Node | undefined

  beforeAll(async () => {
    createNamespace(shim as Shim, netns)
    ip(
      'tuntap add tun0 mode tun\naddress add 192.0.2.1/24 dev tun0\naddress add fd00::1/64 dev tun0 nodad\nlink set tun0 up',
    )
    try {
      for (const [vni, own, other] of NETWORKS)
        ip(`link add vx${vni} up type vxlan id ${vni} local ${own} remote ${other} dstport 4789 dev tun0
          address add 10.${vni}.0.1/24 dev vx${vni}\naddress add fd0${vni}::1/64 dev vx${vni} nodad`)
    } catch (error) {
      if (String(error).includes('Unknown device type')) return
      throw error
    }
    const tunnels = NETWORKS.map(([vni, remote]) => ({
      ...{ name: `vx${vni}`, driver: { [`${PACKAGE_ROOT}docs/examples/modules/vxlan.ts`]: { vni, remote } } },
      ...{ ethernet: true, addresses: [`10.${vni}.0.2/24`, `fd0${vni}::2/64`] },
    }))
    const links = [
      { name: 'tun0', driver: 'tun', netns, addresses: ['192.0.2.2/24', 'fd00::2/64'] },
      ...tunnels,
    ]
    node = await Node.start(checkNodeConfig({ version: 1, name: 'n', links, services: { echo: true } }))
  })

  afterAll(async () => {
    const report = await node?.close()
    deleteNamespace(shim as Shim, netns)
    expect(report?.arenaWhole).not.toBe(false)
  })

  it.for([
    ['IPv4 in IPv4', 'vx1', '10.1.0.2'],
    ['IPv6 in IPv4, on the same port', 'vx2', 'fd02::2'],
    ['IPv4 in IPv6', 'vx3', '10.3.0.2'],
    ['IPv6 in IPv6', 'vx3', 'fd03::2'],
  ] as const)('echoes TCP and copies no payload: %s', async ([, link, address], { skip }) => {
    if (node === undefined) return skip('the kernel has no VXLAN')
    const { copies } = node.runtime.arena
    const count = (counter: string): number =>
      node!
        .plumbing()
        .find(({ name }) => name === link)!
        .instances.at(-1)!.counters[counter]!
    const before = { copied: copies.stack.bytes, received: count('rx-bytes'), sent: count('tx-packets') }
    const words = ['netns', 'exec', netns, 'python3', '-c', ECHO, address]
    expect((await promisify(execFile)('ip', words, { timeout: HANG_MS })).stdout).toBe('True\n')
    expect(count('rx-bytes') - before.received).toBeGreaterThan(BYTES)
    // Segmentation copies the inner headers of IP and TCP for each packet.
    expect(copies.stack.bytes - before.copied).toBeLessThanOrEqual(
      HEADERS_MAX * (count('tx-packets') - before.sent),
    )
    expect(node.counters()['ip']).toMatchObject({
      'offload-mismatch': 0,
      'tunnel-unclaimed': 0,
      'fragments-out': 0,
    })
    expect(node.counters()['udp']).toMatchObject({ 'checksum-wrong': 0 })
    const { capabilities, counters } = node.links.get('tun0')!.stream.driverState as Tun
    expect(counters['tx-super'] > 0).toBe((capabilities & LINK_USO) !== 0)
  })

  it("follows the device's MTU and carrier", async ({ skip }) => {
    if (node === undefined) return skip('the kernel has no VXLAN')
    const states = (): string =>
      node!
        .status()
        .links.slice(1)
        .map(({ state, mtu }) => `${state} ${mtu}`)
        .join()
    expect(states()).toBe('up 1450,up 1450,up 1430')
    ip('link set tun0 mtu 9000')
    await until(() => states() === 'up 8950,up 8950,up 8930', 'the larger MTU')
    ip('link set tun0 down')
    await until(() => !states().includes('up'), 'the loss of the carrier')
  })
})

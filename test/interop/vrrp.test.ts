/** The manual's VRRP against keepalived on a kernel host, in both families at once. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../support/until.ts'

const reason = [missing('shim', 'namespaces', 'ip', 'packet'), missingProgram('keepalived')]
  .filter(Boolean)
  .join(', ')
const SHARED = [['10.7.0.100'], ['fe80::100', 'fd07::100']]
const MAC = '02:00:00:00:07:02'
const AT_NODE = new RegExp(`(0.100|7::100) dev eth0 lladdr ${MAC}`, 'g')

const instance = (addresses: string[], at: number): string => `vrrp_instance v${at} {
  version 3
  interface eth0
  virtual_router_id 7
  priority 100
  advert_int 0.1
  virtual_ipaddress {
    ${addresses.join('\n')}
  }
}
`

it.skipIf(reason !== '')(
  titleWithSkipReason('VRRP: keepalived and a node hand addresses back and forth', reason),
  async () => {
    const netns = `pxvrrp-${process.pid}`
    const folder = mkdtempSync(join(tmpdir(), 'putnext-vrrp-'))
    createNamespace(shim as Shim, netns)
    onTestFinished(() => {
      deleteNamespace(shim as Shim, netns)
      rmSync(folder, { recursive: true, force: true })
    })
    const inside = async (script: string): Promise<string> =>
      (await promisify(execFile)('ip', ['netns', 'exec', netns, 'sh', '-ec', script], { timeout: HANG_MS }))
        .stdout
    await inside(`echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
    ip link add eth0 up type veth peer name far; echo 1 >/proc/sys/net/ipv6/conf/far/disable_ipv6
    ip link set far up arp off; ip address add 10.7.0.1/24 dev eth0; ip address add fd07::1/64 dev eth0`)

    writeFileSync(join(folder, 'conf'), SHARED.map(instance).join(''))
    const files = ['-f', join(folder, 'conf'), '-p', join(folder, 'pid'), '-r', join(folder, 'vrrp-pid')]
    /** @returns a function that stops it */
    const startKeepalived = () => {
      const child = spawn('ip', ['netns', 'exec', netns, 'keepalived', '-nlPG', ...files], {
        stdio: 'ignore',
      })
      const ended = once(child, 'close')
      const stop = async (): Promise<void> => void (child.kill() && (await ended))
      onTestFinished(stop)
      return stop
    }

    const start = (priority: number) =>
      Node.start(
        checkNodeConfig({
          version: 1,
          name: 'n',
          links: [
            { name: 'far', driver: 'ethernet', netns, mac: MAC, addresses: ['10.7.0.2/24', 'fd07::2/64'] },
          ],
          modules: [`${PACKAGE_ROOT}docs/examples/modules/vrrp.ts`],
          protocols: {
            vrrp: {
              link: 'far',
              id: 7,
              priority,
              intervalCs: 10,
              addresses: SHARED.flat(),
            },
          },
        }),
      )
    const shown = (node: Node) =>
      node
        .plumbing()
        .find(({ name }) => name === 'vrrp')!
        .instances.find(({ module }) => module === 'protocol')!
    const held = (node: Node): number => (shown(node).settings as { held?: string[] }).held?.length ?? 0
    const heldByKernel = async (): Promise<number> =>
      (await inside('ip address')).match(/[.:]100\//g)?.length ?? 0

    const isAtNode = (node: Node) => async () => held(node) === 3 && (await heldByKernel()) === 0
    const expectNoFault = (node: Node): void => {
      expect(Object.keys(shown(node).counters).filter(name => /^wrong|not-ours/.test(name))).toEqual([])
      expect(node.failedModules()).toEqual([])
    }

    // The kernel sends nothing to these addresses, so only the node's announcements can correct their entries.
    await inside(
      'for to in 10.7.0.100 fd07::100; do ip neighbour add $to dev eth0 lladdr 2:0:0:0:0:9 nud stale; done',
    )
    const low = await start(50)
    onTestFinished(async () => void (await low.close()))
    await until(isAtNode(low), "the node's start")
    await until(async () => (await inside('ip neighbour')).match(AT_NODE)?.length === 2, 'the announcements')
    const stopKeepalived = startKeepalived()
    await until(async () => held(low) === 0 && (await heldByKernel()) === 3, 'the takeover by keepalived')
    await stopKeepalived()
    await until(isAtNode(low), 'the return to the node')
    expectNoFault(low)
    await low.close()

    startKeepalived()
    await until(async () => (await heldByKernel()) === 3, "keepalived's start")
    {
      await using high = await start(200)
      await until(isAtNode(high), 'the takeover by the node')
      await until(
        async () =>
          (await inside('ping -c1 -W1 10.7.0.100 && ping -c1 -W1 fd07::100 && echo both; true')).includes(
            'both',
          ),
        'pings',
      )
      expect((await inside('ip neighbour')).match(AT_NODE)).toHaveLength(2)
      expectNoFault(high)
    }
    await until(async () => (await heldByKernel()) === 3, 'the return to keepalived')
  },
)

/**
 * Three replicated stores, over lab-style Ethernet links or TUN devices. All are neighbours, or one is behind a router.
 */

import { join } from 'node:path'
import type { StackOptions } from '../../../../tools/bench/end/stack.ts'
import {
  type Arm,
  type ArmProcess,
  type LoadTimes,
  loadTimeoutMs,
} from '../../../../tools/bench/harness/harness.ts'
import type { ThroughputResult } from '../../../../tools/bench/harness/loads.ts'
import { cable, routingSite } from '../../../../tools/bench/harness/network.ts'
import type { PeerSite } from '../../../../tools/bench/harness/peers.ts'
import { NodeProcess } from '../../../../tools/bench/harness/processes.ts'
import type { BenchSite } from '../../../../tools/bench/harness/site.ts'
import { StoreProcess } from '../store-process.ts'
import { commitsBy, createMembers, stackOf } from './members-arms.ts'

const CLIENTS = 256
export const LAN_FIGURE = commitsBy(CLIENTS)
/** Warm-up in seconds. Real members run for weeks, and V8 is still compiling in the first seconds. */
const WARM_SECONDS = 6
/** Timeout in ms for the three members to elect a leader. */
const READY_MS = 20_000
const DEVICE = 'eth0'
const NEAR_ROUTER = '10.79.1.254'
const FAR_ROUTER = '10.79.2.254'
const ADDRESSES = ['10.79.1.1', '10.79.1.2', '10.79.2.3'] as const
const SEGMENT_ADDRESSES = ['10.79.1.1', '10.79.1.2', '10.79.1.3'] as const
const CLIENT = '10.79.1.9'
const ROUTED_TITLE = 'one behind a Putnext node that routes'

async function commits(
  caller: StoreProcess,
  addresses: readonly string[],
  times: LoadTimes,
): Promise<number> {
  const { seconds, warmupSeconds, isTrial } = times
  const limitMs = loadTimeoutMs({ seconds, warmupSeconds }) + READY_MS
  const request = { ask: 'members', addresses, clients: CLIENTS, seconds, warmupSeconds, isTrial } as const
  return (await caller.ask<ThroughputResult>(request, limitMs)).perSecond
}

function armOf(
  name: string,
  title: string,
  members: readonly ArmProcess[],
  caller: StoreProcess,
  addresses: readonly string[],
): Arm {
  return {
    name,
    title,
    parts: [...members, caller],
    // Always use the same leader: any member could win an election, and traffic through the router depends on which.
    begin: async () => {
      await caller.ask({ ask: 'lead', addresses }, READY_MS)
      await commits(caller, addresses, { seconds: WARM_SECONDS, warmupSeconds: 0, signal: undefined })
    },
    run: async times => ({ [LAN_FIGURE]: await commits(caller, addresses, times) }),
  }
}

export function tunMembersArm(site: BenchSite): Arm {
  const { members, caller, endpoints } = createMembers(site, 'oftun')
  const addresses = 'addresses' in endpoints ? endpoints.addresses : []
  return armOf('tun', 'three stores over TUN devices', members, caller, addresses)
}

/**
 * The TUN counterpart of {@link lanMembersArm}: one member has its own namespace, routed to the others by a Putnext
 * node.
 */
export function routedTunMembersArm(site: BenchSite): Arm {
  const near = routingSite(site, 'tunnear')
  const routedSite = routingSite(site, 'tunbehind')
  const links = [
    tunTo(near, 'near', '10.78.8', '10.78.3.0/24'),
    tunTo(routedSite, 'behind', '10.78.9', '10.78.0.0/16'),
  ]
  const router = new NodeProcess({
    directory: site.directoryOf('tunrouter'),
    config: {
      version: 1,
      name: 'router',
      forwarding: true,
      links,
      routes: [
        { to: '10.78.3.0/24', via: '10.78.9.1' },
        { to: '10.78.0.0/16', via: '10.78.8.1' },
      ],
    },
  })
  const numbers = [1, 2, 3]
  const members = numbers.map(number => {
    const stack = stackOf(number === 3 ? routedSite : near, number)
    return new StoreProcess(null, {
      folder: join(site.directory, `tunrouted${number}`),
      stack,
      isMember: true,
    })
  })
  const folder = join(site.directory, 'tunrouted')
  const caller = new StoreProcess(null, { folder, stack: stackOf(near, 0), hasNoStore: true })
  const addresses = numbers.map(number => `10.78.${number}.2`)
  return armOf('tunrouted', `over TUN devices, ${ROUTED_TITLE}`, [router, ...members], caller, addresses)
}

/**
 * Options of a TUN link from a router to a namespace's kernel.
 * @param beyond - the prefix that the kernel reaches through the router
 */
const tunTo = ({ namespace }: PeerSite, name: string, net: string, beyond: string) => ({
  name,
  driver: 'tun' as const,
  netns: namespace,
  addresses: [`${net}.2/24`],
  kernel: { addresses: [`${net}.1/24`], routes: [{ to: beyond, via: `${net}.2` }] },
})

/** An Ethernet segment for stacks, implemented as a kernel bridge. */
class Segment {
  private readonly site: BenchSite
  private readonly label: string
  private readonly fabric: PeerSite

  constructor(site: BenchSite, label: string) {
    this.site = site
    this.label = label
    this.fabric = site.namespace(`${label}fabric`)
    site.control(this.fabric.namespace, control => control.createBridge('lan', { up: true }))
  }

  /** Creates a namespace with an interface on this segment. */
  siteOf(name: string): PeerSite {
    const { fabric, label, site } = this
    const peerSite = site.namespace(`${label}${name}`)
    site.control(fabric.namespace, control => {
      control.createVeth(name, { name: DEVICE, namespace: peerSite.namespace, up: true }, { up: true })
      control.setMaster(name, 'lan')
    })
    return peerSite
  }

  member(number: number, stack: StackOptions): StoreProcess {
    const folder = join(this.site.directory, `${this.label}${number}`)
    return new StoreProcess(null, { folder, stack, isMember: true })
  }

  caller(): StoreProcess {
    const folder = join(this.site.directory, this.label)
    return new StoreProcess(null, { folder, stack: onLan(this.siteOf('clients'), CLIENT), hasNoStore: true })
  }
}

const onLan = ({ namespace }: PeerSite, address: string, router = NEAR_ROUTER): StackOptions => ({
  namespace,
  device: DEVICE,
  isEthernet: true,
  address,
  peer: router,
  isRouted: true,
})

export function segmentMembersArm(site: BenchSite): Arm {
  const segment = new Segment(site, 'segment')
  const names = ['one', 'two', 'three']
  const members = names.map((name, i) =>
    segment.member(i, onLan(segment.siteOf(name), SEGMENT_ADDRESSES[i]!)),
  )
  return armOf('segment', 'on an Ethernet segment', members, segment.caller(), SEGMENT_ADDRESSES)
}

export function lanMembersArm(site: BenchSite): Arm {
  const segment = new Segment(site, 'lan')
  const router = segment.siteOf('router')
  const routedSite = site.namespace('lanbehind')
  const { near, far } = cable(site, routedSite, router, 0, 'behind')
  const common = { driver: 'ethernet' as const, netns: router.namespace }
  const links = [
    { ...common, name: DEVICE, addresses: [`${NEAR_ROUTER}/24`] },
    { ...common, name: 'behind', memory: far, addresses: [`${FAR_ROUTER}/24`] },
  ]
  const routing = new NodeProcess({
    directory: site.directoryOf('lanrouter'),
    config: { version: 1, name: 'router', forwarding: true, links },
  })
  const stacks = [
    onLan(segment.siteOf('one'), ADDRESSES[0]),
    onLan(segment.siteOf('two'), ADDRESSES[1]),
    { ...onLan(routedSite, ADDRESSES[2], FAR_ROUTER), memory: near },
  ]
  const members = stacks.map((stack, i) => segment.member(i, stack))
  const title = `on an Ethernet segment, ${ROUTED_TITLE}`
  return armOf('lan', title, [routing, ...members], segment.caller(), ADDRESSES)
}

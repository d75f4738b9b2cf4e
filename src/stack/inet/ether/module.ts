/**
 * The "ether" module converts between Ethernet frames below and IP packets above. It resolves neighbours' MAC addresses
 * and answers for the link's own. Push it right above the driver.
 */

import { formatAddress, fromWords, isMapped } from '../../base/address/address.ts'
import { formatMac, localMac } from '../../base/address/mac.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  LINK_FRAMES,
  makeLinkInfo,
  maskLinkCapabilities,
  readLinkInfo,
} from '../../streams/link-info.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { M_CTL, M_DATA } from '../../streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import type { Queue } from '../../streams/queue.ts'
import type { Ip } from '../ip/ip.ts'
import { Dhcp } from './dhcp.ts'
import { Ether } from './ether.ts'
import { frameInput } from './input.ts'
import { LearnedLink } from './learned-link.ts'
import { checkEtherOptions } from './options.ts'
import { packetOutput, reroute } from './output.ts'
import { makeRouters } from './slaac.ts'

/** Creates the module for one stack's links. Register it with the stack's runtime. */
export function makeEtherModule(ip: Ip): ModuleInfo<Ether> {
  return builtIn({
    name: 'ether',
    ownTraffic: ({ dhcp }) => ({ kind: 'ethernet', hasDhcp: dhcp !== null }),
    superDatagrams: true,
    hiwat: 64 * 1024,
    lowat: 16 * 1024,
    open: (q, options) => open(ip, q, options),
    close: q => q.state.close(),
    read: { put: readPut },
    write: { put: writePut },
    counters: ether => ether.counters,
    describe,
  })
}

function open(ip: Ip, q: Queue<Ether>, options: unknown): Ether {
  const { mac, slaac, dhcp, eager, neighbours, hostName } = checkEtherOptions(options)
  const { identity } = ip.runtime
  const ether = new Ether(ip, q, mac ?? localMac(identity.int32(), identity.int32()), eager, reroute)
  ether.setPermanent(neighbours)
  if (slaac) ether.slaac = makeRouters(ether)
  if (dhcp) ether.dhcp = new Dhcp(ether, hostName)
  if (slaac || dhcp) ether.learned = new LearnedLink(ether)
  return ether
}

function writePut(q: Queue<Ether>, mp: Mblk): void {
  if (mp.type === M_DATA) return packetOutput(q.state, mp)
  putnext(q, mp)
}

/**
 * IP asks for the link's report once the stream is linked, and again after any change to it. The first frame must wait
 * for that report, which tells the modules below that they see frames.
 */
function attach(q: Queue<Ether>): void {
  const link = q.state.ip.interfaces.find(each => each?.out.stream === q.stream)
  if (link) q.state.attach(link)
}

function readPut(q: Queue<Ether>, mp: Mblk): void {
  if (mp.type === M_DATA) {
    q.state.counters['frames-in']++
    return frameInput(q.state, q, mp)
  }
  if (mp.type === M_CTL && controlCode(mp) === CTL_LINK_INFO) return sendInfo(q, mp)
  putnext(q, mp)
}

/** Reports a packet link to the modules above. The link below must carry frames, or no receiver would understand us. */
function sendInfo(q: Queue<Ether>, mp: Mblk): void {
  attach(q)
  const info = readLinkInfo(mp)
  if (info?.up === true && (info.capabilities & LINK_FRAMES) === 0) {
    freemsg(mp)
    const { runtime, name } = q.stream
    runtime.event(
      'warn',
      'ether.no-frames',
      `${name} carries IP packets, not frames: take the module "ether" off`,
    )
    const down = makeLinkInfo(runtime.arena, { ...info, up: false })
    if (down !== null) putnext(q, down)
    return
  }
  if (info !== null) {
    maskLinkCapabilities(mp, LINK_FRAMES)
    q.state.setCarrier(info.up)
  }
  putnext(q, mp)
}

function describe(ether: Ether): unknown {
  const { claims, dhcp, ip, mac, neighbours } = ether
  return {
    mac: formatMac(mac.high, mac.low),
    ...(dhcp === null ? {} : { dhcp: dhcp.describe() }),
    nameServers: ether.nameServers(),
    addresses: claims.all.map(({ address, phase }) => ({ address: formatAddress(address), phase })),
    neighbours: [...neighbours.entries(ip.now())].map(({ address, macHigh, macLow, state, router }) => {
      const family = isMapped(address[0], address[1], address[2]) ? 4 : 6
      return {
        address: formatAddress(fromWords(family, ...address)),
        ...(state === 'incomplete' ? {} : { mac: formatMac(macHigh, macLow) }),
        state,
        ...(router ? { router } : {}),
      }
    }),
  }
}

/** Arms with stacks joined by Ethernet links as in a lab, either directly or through a routing node. */
import type { BypassOptions } from '../../../stack/driver/bypass.ts'
import { availableCpus } from '../../../stack/host/process/resource-limits.ts'
import type { Arm } from '../harness/harness.ts'
import { cable, DEVICE } from '../harness/network.ts'
import { atEnd, type PeerSite } from '../harness/peers.ts'
import { checkedStream, EndProcess, NodeProcess } from '../harness/processes.ts'
import type { BenchSite } from '../harness/site.ts'

const LEFT = '10.77.4.1'
const NEIGHBOUR = '10.77.4.2'
const BEHIND_ROUTER = '10.77.5.1'
/** The router's address in each end's subnet. */
const ROUTERS = ['10.77.4.254', '10.77.5.254'] as const
/** @param router - gateway to the peer; omit if the peer is a neighbour */
function makeEnd(
  peerSite: PeerSite,
  memory: BypassOptions,
  address: string,
  peer: string,
  router?: string,
): EndProcess {
  const { namespace } = peerSite
  const routing = router === undefined ? {} : { peer: router, isRouted: true }
  return new EndProcess(peerSite, {
    stack: { namespace, address, device: DEVICE, isEthernet: true, memory, ...routing },
    program: { by: 'messages', peer, isRepeated: true, isServer: address !== LEFT },
  })
}

function makeArm(name: string, title: string, sender: EndProcess, otherParts: Arm['parts']): Arm {
  return {
    name,
    title,
    parts: [...otherParts, sender],
    ...checkedStream(sender),
  }
}

export function linkArm(site: BenchSite): Arm {
  const left = atEnd(site.namespace('linkleft'), 'near')
  const right = atEnd(site.namespace('linkright'), 'far')
  const { near, far } = cable(site, left, right, 0)
  const sender = makeEnd(left, near, LEFT, NEIGHBOUR)
  return makeArm('link', 'Putnext to Putnext over an Ethernet link', sender, [
    makeEnd(right, far, NEIGHBOUR, LEFT),
  ])
}

export function routedArm(site: BenchSite): Arm {
  const left = atEnd(site.namespace('routedleft'), 'near')
  const right = atEnd(site.namespace('routedright'), 'far')
  const middle = site.namespace('router')
  const cables = [cable(site, left, middle, 1, 'left'), cable(site, right, middle, 2, 'right')] as const
  const links = (['left', 'right'] as const).map((device, i) => ({
    name: device,
    driver: 'ethernet' as const,
    netns: middle.namespace,
    memory: cables[i]!.far,
    addresses: [`${ROUTERS[i]!}/24`],
  }))
  // With only two processors, the router shares the receiver's processor, which is less busy than the sender's.
  const end = availableCpus() > 2 ? undefined : 'far'
  const router = new NodeProcess({
    directory: site.directory,
    config: { version: 1, name: 'router', forwarding: true, links },
    ...(end === undefined ? {} : { end }),
  })
  const sender = makeEnd(left, cables[0].near, LEFT, BEHIND_ROUTER, ROUTERS[0])
  const receiver = makeEnd(right, cables[1].near, BEHIND_ROUTER, LEFT, ROUTERS[1])
  return makeArm('routed', 'the same through a Putnext node that routes', sender, [router, receiver])
}

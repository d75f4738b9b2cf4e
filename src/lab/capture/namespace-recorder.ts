/** Captures on a kernel host. One socket reads all its interfaces, so it keeps their order and gets those of new links. */
import { StackError } from '../../stack/base/errors.ts'
import { namespaceIdentity } from '../../stack/host/namespace.ts'
import { ARPHRD_ETHER, type KernelLink } from '../../stack/host/netlink/rtnetlink.ts'
import { PacketTap, type TappedFrame } from '../../stack/host/packet-tap.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { cableAlias } from '../topology/topology.ts'
import { SeenArrivals } from './arrivals.ts'
import { KernelFrames, type TappedLink } from './kernel-frames.ts'
import { type PacketRecorder, PcapngRecording, type RecordingOptions } from './recording.ts'

/** Interval at which a capture checks that its node still exists, in ms. */
const CHECK_MS = 500

const hasFrames = ({ type, name }: KernelLink): boolean => type === ARPHRD_ETHER || name === 'lo'

/** Bridges, VLANs and the cable's devices repeat the packets of the interfaces below them. */
const isEdge = ({ name, kind, alias }: KernelLink): boolean =>
  name === 'lo' || kind === 'veth' || (kind === 'tun' && !alias.startsWith(cableAlias('')))

/** The loopback shows each packet twice. The cable also discards frames there, and only these have an address. */
const countsOnLoopback = ({ isSent, bytes }: TappedFrame): boolean => isSent && bytes.readUIntBE(0, 6) === 0

export function namespaceRecorder(lab: RunningLab, node: string, options: RecordingOptions): PacketRecorder {
  return async (sink, signal, onStart) => {
    const namespace = lab.namespacePath(node)
    const identity = namespaceIdentity(namespace)
    const recording = new PcapngRecording(sink, options)
    const frames = new KernelFrames(recording, true, options.filter)
    const named = options.at ? namedInterfaces(lab, node, options.at) : null
    const isWanted = (link: KernelLink): boolean =>
      named?.includes(link.name) ?? (isEdge(link) && hasFrames(link))
    const links = new Map<number, TappedLink | null>()
    const arrivals = new SeenArrivals()
    const learnLinks = (): void => {
      for (const link of lab.links(node, control => control.list())) {
        links.set(link.index, isWanted(link) ? frames.link(link) : null)
        arrivals.addOwnMac(link.hardwareAddress)
      }
    }
    const linkAt = (index: number): TappedLink | null => {
      if (links.has(index)) return links.get(index)!
      try {
        learnLinks()
      } catch {
        // The namespace has gone, which ends the capture.
      }
      // An interface may be deleted before its first frame is read.
      return links.getOrInsertComputed(index, () =>
        named ? null : frames.link({ name: `if${index}`, mtu: 65_535 }),
      )
    }
    const onFrame = (frame: TappedFrame): void => {
      const link = linkAt(frame.index)
      if (link === null) return
      const counts =
        link.name === 'lo'
          ? countsOnLoopback(frame)
          : named !== null || arrivals.isNew(frame.bytes, true, frame.index, frame.isSent)
      if (counts) frames.add(link, frame, frame.isSent)
    }
    const advice = {
      EPERM: { meaning: 'it needs CAP_NET_RAW', hint: 'run it as the user who started the lab' },
    }
    learnLinks()
    const tap = new PacketTap(lab.site.shim, { namespace, name: node, advice, onFrame })
    const check = setInterval(() => {
      if (namespaceIdentity(namespace) === identity) return
      const reason = lab.directory.exists ? 'the host was removed' : 'the lab is gone'
      recording.fail(new StackError('ERR_DEVICE_GONE', `capture on ${node}: ${reason}`))
    }, CHECK_MS)
    onStart()
    return await recording.run(signal, () => {
      clearInterval(check)
      recording.countDropped(tap.close())
    })
  }
}

/** @throws StackError unless all of them exist and carry frames */
function namedInterfaces(lab: RunningLab, node: string, at: string): string[] {
  const names = at.split(',')
  const other = lab
    .links(node, control => names.map(name => control.get(name)))
    .find(link => !hasFrames(link))
  if (other === undefined) return names
  throw new StackError('ERR_NOT_SUPPORTED', `${other.name} is not an Ethernet interface`, {
    hint: `use: putnext lab exec ${lab.name}/${node} -- tcpdump -ni ${other.name}`,
  })
}

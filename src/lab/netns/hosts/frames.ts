/** The frames of a kernel host for a capture, from packet sockets, which need no libpcap. @see packet(7) */
import { EventEmitter } from 'node:events'
import { fstatSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import { ETHERNET_HEADER_SIZE } from '../../../stack/base/wire.ts'
import type { CapSocket } from '../../../stack/driver/index.ts'
import { orThrow } from '../../../stack/host/host-error.ts'
import { ARPHRD_ETHER } from '../../../stack/host/netlink/rtnetlink.ts'
import { packetDrops } from '../../../stack/host/netlink/socket-diag.ts'
import { PACKET_IGNORE_OUTGOING, widenReceiveBuffer } from '../../../stack/host/packet.ts'
import { DESC_WORDS, POLL_READABLE, type PortId } from '../../../stack/host/shim.ts'
import { parseCaptureFilter } from '../../../stack/module/capture/capture-filter.ts'
import type { BorrowedMblk } from '../../../stack/streams/mblk/mblk.ts'
import type { RunningLab } from '../running-lab.ts'

const SOL_PACKET = 263
/** Most frames of one interface in one turn of the event loop. */
const BATCH = 256
/** Interval at which a capture checks that its lab is still up, in ms. */
const CHECK_MS = 500

/** Its `open` takes the names of interfaces, joined by commas. */
export function hostFrames(lab: RunningLab, node: string): CapSocket {
  const { shim } = lab.site
  const events = new EventEmitter()
  const closers: (() => void)[] = []
  const inodes: number[] = []
  const open = (devices: string, filterText: string, bufferBytes: number, frame: Buffer): string => {
    const filter = filterText.trim() === '' ? null : parseCaptureFilter(filterText)
    const packet = { bytes: frame, rptr: ETHERNET_HEADER_SIZE, wptr: 0, cont: null }
    const doing = `capture the frames of ${node}`
    const arena = orThrow(shim.bindArena(frame), doing)
    const timer = setInterval(
      () => lab.directory.exists || events.emit('error', new Error('the lab is gone')),
      CHECK_MS,
    )
    closers.push(
      () => clearInterval(timer),
      () => shim.releaseArena(arena),
    )
    for (const { name, index, type } of lab.links(node, control =>
      devices.split(',').map(one => control.get(one)),
    )) {
      if (type !== ARPHRD_ETHER && name !== 'lo')
        throw new StackError('ERR_NOT_SUPPORTED', `${name} is not an Ethernet interface`, {
          hint: `use: putnext lab exec ${lab.name}/${node} -- tcpdump -ni ${name}`,
        })
      const fd = orThrow(shim.packetOpen(lab.namespacePath(node)), doing)
      inodes.push(fstatSync(fd).ino)
      widenReceiveBuffer(shim, fd, bufferBytes)
      if (name === 'lo') shim.packetOption(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
      orThrow(shim.packetBind(fd, index), doing)
      const read = (): void => {
        // A link that goes down reports an error, which stops the polling.
        shim.pollStart(port, POLL_READABLE)
        for (let left = BATCH; left > 0 && closers.length > 0; left--) {
          packet.wptr = shim.streamRead(port, DESC_WORDS, 1)
          if (packet.wptr < 0) return
          if (filter === null || filter(packet as unknown as BorrowedMblk)) events.emit('packet', packet.wptr)
        }
      }
      const fragment = Int32Array.from([...Array<number>(DESC_WORDS).fill(0), 0, 0, frame.length])
      const port = orThrow(shim.attach(fd, arena, fragment, new Float64Array(1), read), doing) as PortId
      closers.push(() => shim.detach(port))
      shim.pollStart(port, POLL_READABLE)
    }
    return 'ETHERNET'
  }
  const close = (): void => {
    while (closers.length > 0) closers.pop()!()
  }
  return Object.assign(events, {
    open,
    close,
    drops: () => packetDrops(shim, lab.namespacePath(node), inodes),
  })
}

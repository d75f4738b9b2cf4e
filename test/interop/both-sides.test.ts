/** The same link seen by our module "capture" and by libpcap in the kernel: the packets must be the same, byte for byte. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { NodeLoop } from '../../src/node/loop/loop.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { numberedPacket } from '../../src/stack/checks/testing/packets.ts'
import { type KernelCapture, startKernelCapture } from '../../src/stack/driver/kernel-capture.ts'
import {
  createNamespace,
  deleteNamespace,
  insideNamespace,
  netnsPath,
} from '../../src/stack/host/namespace.ts'
import { LinkControl } from '../../src/stack/host/netlink/links.ts'
import { loadOptionalPackage } from '../../src/stack/host/optional-package.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { captureModule } from '../../src/stack/module/capture/capture-file.ts'
import type { CaptureSink } from '../../src/stack/module/capture/capture-options.ts'
import { FLAG_INBOUND, FLAG_OUTBOUND } from '../../src/stack/module/capture/pcapng.ts'
import { type PcapngFile, readPcapng } from '../../src/stack/module/capture/pcapng-reader.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { until } from '../support/until.ts'
import { RawInjector, rawInjectMissing } from './raw-inject.ts'

const cap = loadOptionalPackage('cap')
const capMissing = cap.kind === 'missing' ? `package cap: ${cap.reason}` : ''
const reason = [missing('shim', 'namespaces', 'tun'), capMissing, rawInjectMissing]
  .filter(text => text !== '')
  .join(', ')

const COUNT = 20

function memory(): { sink: CaptureSink; file(): PcapngFile } {
  const parts: Uint8Array[] = []
  const sink = {
    startedAtUs: Date.now() * 1_000,
    write: (bytes: Uint8Array) => void parts.push(bytes.slice()),
  }
  return { sink, file: () => readPcapng(Buffer.concat(parts)) }
}

/** UDP packets between the two addresses, as text that can be compared. */
const ofTest = (file: PcapngFile, flags?: number): string[] =>
  file.packets
    .filter(({ bytes }) => bytes[0] === 0x45 && bytes[9] === 17 && bytes[12] === 10 && bytes[13] === 77)
    .filter(packet => flags === undefined || packet.flags === flags)
    .map(({ bytes }) => Buffer.from(bytes).toString('hex'))

describe.skipIf(reason !== '')(titleWithSkipReason('captures of both sides of a TUN link', reason), () => {
  const shim = loaded as Shim
  const name = `pxc-${process.pid}`
  let loop: NodeLoop
  let stream: Stream
  let kernel: KernelCapture

  beforeEach(() => {
    createNamespace(shim, name)
    loop = new NodeLoop({ shim })
    stream = Stream.open(loop.runtime, 'tun', { options: { name: 'tun0', namespace: netnsPath(name) } })
    const links = new LinkControl(shim, netnsPath(name))
    links.addAddress('tun0', '10.77.1.1/24')
    links.setUp('tun0', true)
    links.close()
  })

  afterEach(() => {
    kernel.stop()
    stream.close()
    loop.runtime.arena.assertWhole()
    loop.close()
    deleteNamespace(shim, name)
  })

  it('are the same packets in each direction', async () => {
    const [ours, theirs] = [memory(), memory()]
    stream.push(captureModule, { sink: ours.sink })
    stream.onReadable = () => {
      for (let mp = stream.getmsg(); mp !== null; mp = stream.getmsg()) freemsg(mp)
    }
    const { injector } = insideNamespace(shim, netnsPath(name), () => {
      kernel = startKernelCapture({
        interface: 'tun0',
        sink: theirs.sink,
        filter: 'udp and net 10.77.1.0/24',
      })
      return { injector: new RawInjector('IPv4') }
    })
    for (let i = 0; i < COUNT; i++) {
      const mp = numberedPacket(loop.runtime.arena, 1_000 + i)
      const packet = flat(mp)
      freemsg(mp)
      await injector.send(packet, '10.77.1.2')
      // The way back: we are 10.77.1.2 and the kernel 10.77.1.1. Swapping two addresses leaves the checksums right.
      const back = numberedPacket(loop.runtime.arena, 2_000 + i)
      const [from, to] = [back.rptr + 12, back.rptr + 16]
      const source = back.dblk.bytes.slice(from, to)
      back.dblk.bytes.copyWithin(from, to, to + 4)
      back.dblk.bytes.set(source, to)
      expect(stream.putmsg(back)).toBe(true)
    }
    const both = (): number => ofTest(theirs.file()).length
    await until(() => both() >= 2 * COUNT, "the kernel's capture")
    injector.close()
    kernel.stop()
    stream.pop()
    const [in_, out] = [ofTest(ours.file(), FLAG_INBOUND), ofTest(ours.file(), FLAG_OUTBOUND)]
    expect([in_.length, out.length]).toEqual([COUNT, COUNT])
    const kernelSaw = ofTest(theirs.file())
    expect(kernelSaw.filter(each => in_.includes(each))).toEqual(in_)
    expect(kernelSaw.filter(each => out.includes(each))).toEqual(out)
    expect(kernelSaw.length).toBe(2 * COUNT)
  })

  it("count the packets that find libpcap's buffer full", async () => {
    const { sink, file } = memory()
    // The buffer has room for four packets, and libpcap cannot read before the last is sent.
    kernel = insideNamespace(shim, netnsPath(name), () =>
      startKernelCapture({ interface: 'tun0', sink, filter: 'udp', bufferBytes: 256 * 1024 }),
    )
    for (let i = 0; i < COUNT; i++) expect(stream.putmsg(numberedPacket(loop.runtime.arena, i))).toBe(true)
    await until(() => file().packets.length > 0, "the kernel's capture")
    const { seen, recorded } = kernel.stop()
    expect(recorded).toBeLessThan(COUNT)
    expect(seen).toBe(COUNT)
    expect(file().statistics).toEqual([{ interfaceId: 0, received: COUNT, dropped: COUNT - recorded }])
  })
})

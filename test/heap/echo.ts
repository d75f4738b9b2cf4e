// Datagrams up through UDP over a fake IP to the echo service and back down, IPv4 and IPv6 by turns; of each 32 one has a
// wrong checksum and one is for nobody. Prints what that allocated, as JSON.

import { SmallServices } from '../../src/node/services/small/small-services.ts'
import { parseAddress } from '../../src/stack/base/address/address.ts'
import { fold } from '../../src/stack/base/checksum.ts'
import { UDP_CSUM_OFFSET, UDP_HEADER_SIZE } from '../../src/stack/base/wire.ts'
import { Lockstep } from '../../src/stack/checks/lockstep.ts'
import { udpDriver } from '../../src/stack/inet/udp/module.ts'
import { emitUdp, pseudoHeaderSum } from '../../src/stack/inet/wire/udp.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { sumMessage } from '../../src/stack/streams/mblk/sum.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import {
  allocUnitdata,
  FAMILY,
  KIND,
  LOCAL,
  REMOTE,
  UNITDATA_IND,
  UNITDATA_REQ,
} from '../../src/stack/transport/unitdata.ts'
import { openFakeIp } from '../support/inet/fake-ip.ts'
import { measureAllocation } from './allocation.ts'

const DATAGRAMS = 1_000_000
const BATCH = 32
const PAYLOAD_BYTES = 64
const PEERS = ['10.0.0.1', 'fd00::1'].map(text => parseAddress(text)!)
const OURS = ['10.0.0.2', 'fd00::2'].map(text => parseAddress(text)!)

const arena = new Arena({ sizeBytes: 8 * 1024 * 1024 })
const time = new Lockstep(arena)
const runtime = time.add(1)
runtime.registry.register(udpDriver())
const control = Stream.open(runtime, 'udp')
const ip = openFakeIp(runtime)
control.link(ip.stream)
new SmallServices(runtime, { echo: 7, discard: null, chargen: null })

let back = 0
let refused = 0
ip.onMessage = mp => {
  if (arena.words[(mp.rptr >> 2) + KIND] === UNITDATA_REQ) back++
  else refused++
  freemsg(mp)
}

function receive(i: number): void {
  const mp = allocUnitdata(arena, UNITDATA_IND)!
  const { words } = arena
  const at = mp.rptr >> 2
  const [remote, local] = [PEERS[i & 1]!.words, OURS[i & 1]!.words]
  words[at + FAMILY] = PEERS[i & 1]!.family
  for (let word = 0; word < 4; word++) {
    words[at + REMOTE + word] = remote[word]!
    words[at + LOCAL + word] = local[word]!
  }
  const data = allocb(arena, UDP_HEADER_SIZE + PAYLOAD_BYTES, 128)!
  data.wptr += UDP_HEADER_SIZE + PAYLOAD_BYTES
  const size = data.wptr - data.rptr
  emitUdp(data.dblk.bytes, data.rptr, 5_000, i % BATCH === 5 ? 9_999 : 7, size, 0)
  const sum = ~fold(sumMessage(data, 0, size, pseudoHeaderSum(words, at, size))) & 0xffff
  const sent = i % BATCH === 9 ? sum ^ 1 : sum
  data.dblk.bytes[data.rptr + UDP_CSUM_OFFSET] = sent >> 8
  data.dblk.bytes[data.rptr + UDP_CSUM_OFFSET + 1] = sent & 0xff
  mp.cont = data
  ip.up(mp)
}

function loop(datagrams: number): void {
  const batches = Math.ceil(datagrams / BATCH)
  back = 0
  refused = 0
  for (let i = 0; i < batches; i++) {
    for (let j = 0; j < BATCH; j++) receive(j)
    time.settle()
  }
  if (back !== (BATCH - 2) * batches || refused !== batches)
    throw new Error(`${back} came back and ${refused} were refused, of ${BATCH * batches}`)
}

const measured = await measureAllocation(DATAGRAMS, loop)
console.log(JSON.stringify(measured))

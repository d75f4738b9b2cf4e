// Packets from one stack to another through a user's tunnel over UDP. Prints what that allocated, as JSON.
// With the argument "batched", the outer datagrams leave as GSO packets.

import { parseAddress } from '../../src/stack/base/address/address.ts'
import { seconds } from '../../src/stack/base/time.ts'
import { prepend, setUint32, unprepend } from '../../src/stack/checks/index.ts'
import { Lockstep } from '../../src/stack/checks/lockstep.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { hostTunnels } from '../../src/stack/inet/tunnel/tunnels.ts'
import { defineDriver } from '../../src/stack/module/driver/define.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { allocUnitdata, FAMILY, PROTOCOL, REMOTE, UNITDATA_REQ } from '../../src/stack/transport/unitdata.ts'
import { measureAllocation } from './allocation.ts'

const PACKETS = 200_000
const BATCH = 32
const IS_BATCHED = process.argv[2] === 'batched'
const PAYLOAD_BYTES = IS_BATCHED ? 300 : 64
/** A protocol that no part of the stack takes. */
const EXPERIMENT = 253
const KEY = 0xfedc_ba98
const TO = parseAddress('10.9.0.2')!

const driver = defineDriver({
  name: 'keyed',
  overhead: 4,
  settings: options => options.text('remote'),
  tunnel: remote => ({ over: { udp: 9 }, remote, key: { at: 0, bytes: 4, value: KEY } }),
  open: () => null,
  send(packet, _, link) {
    const mp = prepend(packet, 4)!
    setUint32(mp, 0, KEY)
    link.lower[0]!.send(mp)
  },
  receive: (mp, _from, _, link) => link.deliver(unprepend(mp, 4)),
})

const arena = new Arena({ sizeBytes: 8 * 1024 * 1024 })
const time = new Lockstep(arena)
const [near, far] = makeWire().map((wire, i) => {
  const runtime = time.add(i + 1)
  if (IS_BATCHED) Object.assign(runtime, { processorUsage: () => ({ user: 0, system: 0 }) })
  const stack = new InetStack(runtime)
  hostTunnels(runtime)
  stack.attachLink(Stream.open(runtime, wire), { name: 'eth0', addresses: [`192.0.2.${i + 1}/24`] })
  const link = Stream.open(runtime, driver, { options: { remote: `192.0.2.${2 - i}` } })
  stack.attachLink(link, { name: 't0', addresses: [`10.9.0.${i + 1}/24`] })
  return Stream.open(runtime, 'ip', { options: { protocols: [EXPERIMENT] } })
}) as [Stream, Stream]
time.advance(seconds(1))

function send(): void {
  const mp = allocUnitdata(arena, UNITDATA_REQ)!
  const at = mp.rptr >> 2
  arena.words[at + FAMILY] = TO.family
  arena.words[at + PROTOCOL] = EXPERIMENT
  for (let word = 0; word < 4; word++) arena.words[at + REMOTE + word] = TO.words[word]!
  const data = allocb(arena, PAYLOAD_BYTES, 128)!
  data.wptr += PAYLOAD_BYTES
  mp.cont = data
  if (!near.putmsg(mp)) throw new Error('the link is full')
}

function loop(packets: number): void {
  const batches = Math.ceil(packets / BATCH)
  let received = 0
  for (let i = 0; i < batches; i++) {
    for (let j = 0; j < BATCH; j++) send()
    time.settle()
    for (let mp = far.getmsg(); mp !== null; mp = far.getmsg()) {
      if (mp.cont !== null) received++
      freemsg(mp)
    }
  }
  if (received !== BATCH * batches) throw new Error(`${received} arrived, of ${BATCH * batches}`)
}

console.log(JSON.stringify(await measureAllocation(PACKETS, loop)))

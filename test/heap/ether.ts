// Packets from one stack to another through a switch, IPv4 and IPv6 by turns, half of them through a gateway's address. Prints what that
// allocated, as JSON.

import { parseAddress } from '../../src/stack/base/address/address.ts'
import { seconds } from '../../src/stack/base/time.ts'
import { Lockstep } from '../../src/stack/checks/lockstep.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { switchDriver } from '../../src/stack/inet/switch/module.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { allocUnitdata, FAMILY, PROTOCOL, REMOTE, UNITDATA_REQ } from '../../src/stack/transport/unitdata.ts'
import { measureAllocation } from './allocation.ts'

const PACKETS = 1_000_000
const BATCH = 32
const PAYLOAD_BYTES = 64
/** A protocol that no part of the stack takes. */
const EXPERIMENT = 253
const TO = ['10.0.0.2', 'fd00::2', '10.9.0.2', 'fd09::2'].map(text => parseAddress(text)!)

const arena = new Arena({ sizeBytes: 8 * 1024 * 1024 })
const time = new Lockstep(arena)
const middle = time.add(3)
const ports = Stream.open(middle, switchDriver(middle))
const ends = [0, 1].map(i => {
  const [driver, port] = makeWire({ frames: true })
  ports.link(Stream.open(middle, port), { name: `p${i}` })
  const runtime = time.add(i + 1)
  const stack = new InetStack(runtime)
  const link = Stream.open(runtime, driver)
  link.push('ether')
  const own = [`10.0.0.${i + 1}/24`, `fd00::${i + 1}/64`]
  stack.attachLink(link, { name: 'eth0', addresses: i === 0 ? own : [...own, '10.9.0.2/24', 'fd09::2/64'] })
  return { stack, ip: Stream.open(runtime, 'ip', { options: { protocols: [EXPERIMENT] } }) }
})
const [near, far] = ends as [(typeof ends)[0], (typeof ends)[0]]
time.advance(seconds(10))
near.stack.addRoute({ prefix: '10.9.0.0/24', gateway: '10.0.0.2' })
near.stack.addRoute({ prefix: 'fd09::/64', gateway: 'fd00::2' })

function send(i: number): void {
  const mp = allocUnitdata(arena, UNITDATA_REQ)!
  const at = mp.rptr >> 2
  const to = TO[i & 3]!
  arena.words[at + FAMILY] = to.family
  arena.words[at + PROTOCOL] = EXPERIMENT
  for (let word = 0; word < 4; word++) arena.words[at + REMOTE + word] = to.words[word]!
  const data = allocb(arena, PAYLOAD_BYTES, 128)!
  data.wptr += PAYLOAD_BYTES
  mp.cont = data
  if (!near.ip.putmsg(mp)) throw new Error('the link is full')
}

function loop(packets: number): void {
  const batches = Math.ceil(packets / BATCH)
  let received = 0
  for (let i = 0; i < batches; i++) {
    for (let j = 0; j < BATCH; j++) send(j)
    time.settle()
    for (let mp = far.ip.getmsg(); mp !== null; mp = far.ip.getmsg()) {
      received++
      freemsg(mp)
    }
  }
  if (received !== BATCH * batches) throw new Error(`${received} arrived, of ${BATCH * batches}`)
}

const measured = await measureAllocation(PACKETS, loop)
console.log(JSON.stringify(measured))

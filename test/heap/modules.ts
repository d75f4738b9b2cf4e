// Packets there and back over a wire, through eight modules. Prints what that allocated, as JSON. The modules are
// built in and do nothing. With the argument "checked" there are four of a user's, which add and remove a header.

import * as checked from '../../src/stack/checks/index.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { allocb, freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { builtIn, type ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { measureAllocation } from './allocation.ts'

const PACKETS = 1_000_000
const BATCH = 32
const FIELD = new Uint8Array(4)

const nullModule: ModuleInfo<null> = builtIn({
  name: 'null',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close: () => {},
  read: { put: putnext },
  write: { put: putnext },
})

const userModule: ModuleInfo<null> = {
  ...nullModule,
  read: { put: (q, mp) => checked.putnext(q, mp.type === checked.M_DATA ? checked.unprepend(mp, 4) : mp) },
  write: {
    put: checked.putq,
    service(q) {
      for (let mp = checked.getq(q); mp !== null; mp = checked.getq(q)) {
        const out = checked.prepend(checked.dupmsg(mp)!, 4)!
        checked.setBytes(out, 0, FIELD)
        // V8 boxes a number from 2³¹ up wherever it has not inlined the call, as the manual says.
        checked.setUint32(out, 0, 0x7000_0000 + checked.getUint24(mp, 1))
        if (checked.getUint32(out, 0) < 0x7000_0000) throw new Error('the header was not written')
        checked.getBytes(out, 2, FIELD)
        checked.putnext(q, out)
        checked.freemsg(mp)
      }
    },
  },
}

const { runtime, arena, settle, finish } = makeTestRuntime({ arenaOptions: { poison: false } })
const [a, b] = makeWire()
const near = Stream.open(runtime, a, { name: 'near' })
const far = Stream.open(runtime, b, { name: 'far' })
const [module, count] = process.argv[2] === 'checked' ? [userModule, 2] : [nullModule, 4]
for (const stream of [near, far]) for (let i = 0; i < count; i++) stream.push(module)
let back = 0

far.onReadable = () => {
  for (let mp = far.getmsg(); mp !== null; mp = far.getmsg()) far.putmsg(mp)
}
near.onReadable = () => {
  for (let mp = near.getmsg(); mp !== null; mp = near.getmsg()) {
    back++
    freemsg(mp)
  }
}

function loop(packets: number): void {
  back = 0
  for (let sent = 0; sent < packets; sent += BATCH) {
    for (let i = 0; i < BATCH; i++) {
      const mp = allocb(arena, 64, 128)!
      mp.wptr += 64
      near.putmsg(mp)
    }
    settle()
  }
  if (back < packets) throw new Error(`only ${back} of ${packets} came back`)
}

const measured = await measureAllocation(PACKETS, loop)
finish()
console.log(JSON.stringify(measured))

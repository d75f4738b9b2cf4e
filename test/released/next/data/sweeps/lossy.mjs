// Depends on a file and a variable of the environment. Reading import.meta.url would tie the sweep to its folder.
import { definePacketModule } from 'putnext/packet'
import { EVERY } from './rule.mjs'

const every = Number(process.env.LOSSY_EVERY ?? EVERY)

export default definePacketModule({
  name: 'lossy',
  open: () => ({ packets: 0 }),
  up(packet, state) {
    if (++state.packets % every === 0) packet.drop('on-purpose')
  },
})

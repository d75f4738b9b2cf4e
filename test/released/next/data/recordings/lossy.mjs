import { definePacketModule } from 'putnext/packet'

export default definePacketModule({
  name: 'lossy',
  open: () => ({ packets: 0 }),
  up(packet, state) {
    if (++state.packets % 10 === 0) packet.drop('on-purpose')
  },
})

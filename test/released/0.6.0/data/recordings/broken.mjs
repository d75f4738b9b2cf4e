import { definePacketModule } from 'putnext/packet'

export default definePacketModule({
  name: 'broken',
  open: () => ({ packets: 0 }),
  up(_, state) {
    if (++state.packets === 20) throw new Error('on purpose')
  },
})

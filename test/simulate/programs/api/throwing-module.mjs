import { definePacketModule } from 'putnext/packet'

export default definePacketModule({
  name: 'throwing',
  down() {
    throw new Error('a bug')
  },
})

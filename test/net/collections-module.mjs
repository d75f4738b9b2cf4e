import { defineConnectionModule } from 'putnext/connection'

export default defineConnectionModule({
  name: 'same',
  open: () => ({}),
  up(bytes, send) {
    send(bytes)
    return bytes.length
  },
})

// A packet module that sees single segments and does nothing with them.
import { definePacketModule } from 'putnext/packet'

export default definePacketModule({ name: 'segments', split: true, up() {}, down() {} })

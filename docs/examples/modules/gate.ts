// Admits TCP connections only from the addresses in a file, which it reads for each SYN. Others get a reset.
import { readFile } from 'node:fs/promises'
import { ACK, definePacketModule, formatAddress, type Packet, SYN } from 'putnext/packet'

async function decide(packet: Packet, file: string): Promise<void> {
  const allowed = (await readFile(file, 'utf8')).split(/\s+/)
  if (allowed.includes(formatAddress(packet.source()!))) packet.accept()
  else packet.reject('not-listed')
}

export const gate = definePacketModule({
  name: 'gate',
  open: options => ({ file: options.text('file') }),
  up(packet, { file }) {
    // A tiny first fragment can hide its TCP flags.
    if (packet.fault !== null) return packet.drop('malformed')
    // If you return the Promise, its rejection is this instance's fault.
    return (packet.tcpFlags & (SYN | ACK)) === SYN && decide(packet.hold(), file)
  },
})

export const compliance = { transparent: false, open: { file: '/dev/null' }, bad: [{ files: 'a' }] }

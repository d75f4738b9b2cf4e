/** Attacks by a router that records the packets it forwards: reading them, and sending them again. */
import { delay } from '../../../stack/base/delay.ts'
import { IPPROTO_TCP } from '../../../stack/base/wire.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { PORT, type SceneNode } from '../fallacies/scene.ts'
import { type Attack, type AttackScene, payTheBaker, withBank } from './bank.ts'

/** Pause after each segment that is sent again, in ms: time for the bank's answer. */
const PAUSE_MS = 50

/** A module that keeps a copy of each packet that comes in. Its option is the list for them. */
const wiretap: ModuleInfo<Buffer[]> = builtIn({
  name: 'wiretap',
  onFault: 'remove',
  hiwat: 65_536,
  lowat: 16_384,
  open: (_, packets) => packets as Buffer[],
  close: () => {},
  read: {
    put(q, mp) {
      if (mp.type === M_DATA) {
        const copy = Buffer.alloc(messageBytes(mp))
        readMessage(mp, 0, copy, 0, copy.length, 'stack')
        q.state.push(copy)
      }
      putnext(q, mp)
    },
  },
  write: { put: putnext },
})

/** The data of a TCP segment to the bank's port; empty for any other packet. */
function dataForBank(packet: Buffer): Buffer {
  const reader = new PacketCursor()
  const isTcp = reader.readBytes(packet) === null && reader.protocol === IPPROTO_TCP
  const isForBank = isTcp && reader.destinationPort === PORT
  return isForBank ? packet.subarray(reader.payloadAt, reader.end) : Buffer.alloc(0)
}

/** Records the data that passes the attacker's node while the client pays. */
async function record(scene: AttackScene): Promise<Buffer[]> {
  const [client, attacker] = scene.nodes
  const packets: Buffer[] = []
  const links = [...attacker.runtime.streams].filter(({ bottom }) => bottom.info.name === 'wire')
  for (const link of links) link.push(wiretap, packets)
  try {
    await payTheBaker(scene)
  } finally {
    for (const link of links) link.pop()
  }
  const segments = packets.map(dataForBank).filter(data => data.length > 0)
  if (segments.length === 0)
    throw new Error(`the packets of ${client.name} do not pass ${attacker.name}; put her between the two`)
  return segments
}

async function resend({ runtime }: SceneNode, address: string, segments: Buffer[]): Promise<void> {
  const connection = TcpConnection.connect(runtime, { address, port: PORT })
  connection.onReadable = () => {
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) freemsg(mp)
  }
  for (const data of segments) {
    if (connection.closeReason !== null) break
    connection.write(data)
    await delay(runtime, PAUSE_MS)
  }
  connection.abort()
}

export const eavesdropper: Attack = {
  plan: 'reads the packets that she forwards',
  play: scene =>
    withBank(scene.nodes[2], async () => {
      const seen = Buffer.concat(await record(scene)).toString('latin1')
      const order = /pay [ -~]*PIN \d+/.exec(seen)
      if (order !== null) return { succeeded: true, text: `she read "${order[0]}"` }
      return { succeeded: false, text: 'she saw both addresses, the port and the sizes, but no order' }
    }),
}

export const replay: Attack = {
  plan: 'records an order, and sends its bytes again',
  play: scene =>
    withBank(scene.nodes[2], async paid => {
      await resend(scene.nodes[1], scene.addresses[2]!, await record(scene))
      return { succeeded: paid.length > 1, text: `the bank paid ${paid.length > 1 ? 'twice' : 'once'}` }
    }),
}

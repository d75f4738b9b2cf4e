import { StackError } from '../../src/stack/base/errors.ts'
import { decodeText, notTextError } from '../../src/stack/base/text/decode.ts'
import { parseConf } from '../../src/stack/driver/wireguard/conf.ts'
import { CookieJar } from '../../src/stack/driver/wireguard/cookies.ts'
import { DATA, DATA_HEADER_BYTES, INITIATION, RESPONSE } from '../../src/stack/driver/wireguard/messages.ts'
import { encrypt, NOTHING } from '../../src/stack/driver/wireguard/primitives.ts'
import {
  confText,
  innerPacket,
  outerEndpoint,
  peerSection,
  privateKeyOf,
  TunnelNetwork,
} from '../support/driver/wireguard.ts'
import type { FuzzTarget } from './target.ts'

const PEER = peerSection(
  2,
  'Endpoint = [2001:db8::2]:1',
  `PresharedKey = ${privateKeyOf(3)}`,
  'PersistentKeepalive = 25',
)
const CONF = confText(
  1,
  'DNS = 10.9.0.2, a.example',
  'MTU = 1300 # low',
  'PostUp = true',
  'Table = off',
  PEER,
)

const conf: FuzzTarget = {
  name: 'wireguard-conf',
  seeds: [
    Buffer.from(CONF),
    Buffer.from(`\uFEFF${confText(1, peerSection(2, 'Endpoint = a.b:2'))}`, 'utf16le'),
  ],
  run(input) {
    let said: string
    try {
      said = parseConf(decodeText(input, 'f'), 'f').warnings.join('\n')
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      said = error.message
      if (said === notTextError('f').message) return 'no text'
    }
    if (!said.split('\n').every(line => said === '' || /^f:\d+: /.test(line)))
      throw new Error(`no line in: ${said}`)
    if (said.includes(privateKeyOf(1).slice(0, 28))) throw new Error('a message has the private key')
    return said.replace(/^f:\d+: |\d|".*/g, '').slice(0, 20)
  },
}

/** Two connected links. The clock stands still, so their session lasts. */
const net = new TunnelNetwork()
const sender = net.add(1, peerSection(2, 'Endpoint = 192.0.2.2:51820'))
const victim = net.add(2, peerSection(1))
sender.send(innerPacket(1, 2))
victim.take()
const session = [...sender.link.tunnel.peers.values()][0]!.current!
const jar = new CookieJar(victim.link.tunnel.staticKeys.publicKey)
const blocksInUse = net.time.arena.state().blocksInUse

/** @returns the counters that the datagram changed, and the packets that came up */
function deliver(bytes: Uint8Array): { outcome: string; packets: Uint8Array[] } {
  const before: Record<string, number> = { ...victim.counters }
  net.inject({ from: outerEndpoint('192.0.2.1'), to: '192.0.2.2:51820', bytes, atSeconds: 0 })
  const packets = victim.take()
  net.sent.length = 0
  const changed = Object.entries(victim.counters).filter(([name, count]) => count !== before[name])
  if (changed.length === 0) throw new Error('no counter has counted the datagram')
  if (net.time.arena.state().blocksInUse !== blocksInUse) throw new Error('a block was not freed')
  if (net.events.some(({ level }) => level === 'error')) throw new Error(net.events.at(-1)!.text)
  return { outcome: changed.map(([name]) => name).join(), packets }
}

/** Datagrams of a stranger, who may know the public key and so get the first MAC right. */
const message: FuzzTarget = {
  name: 'wireguard-message',
  seeds: [
    ...net.sent.map(({ bytes }) => bytes),
    Uint8Array.of(3, 0, 0, 0, ...net.from(2, RESPONSE)[0]!.bytes.subarray(4, 64)),
  ],
  run(input, random) {
    if (input.length >= 64 && (input[0] === INITIATION || input[0] === RESPONSE) && random.below(4) > 0)
      jar.addMacs(input, 0)
    // Each second, the first messages reach the handshake before the link is under load.
    if (random.below(40) === 0)
      Object.assign(Reflect.get(victim.link.tunnel, 'gate'), { arrived: 0, loadEndsAt: 0 })
    const { outcome, packets } = deliver(input)
    if (packets.length > 0 || victim.counters.handshakes > 1)
      throw new Error("a stranger's datagram was accepted")
    return outcome
  },
}

/** Any plain text from a peer that has the keys. */
const packet: FuzzTarget = {
  name: 'wireguard-packet',
  seeds: [
    innerPacket(1, 2),
    Buffer.from(`6000000000083b40fd09${'0'.repeat(27)}1${'0'.repeat(48)}`, 'hex'),
    NOTHING,
  ],
  run(input) {
    const header = Buffer.alloc(DATA_HEADER_BYTES)
    header.writeUInt32LE(DATA)
    header.writeInt32LE(session.remoteIndex, 4)
    header.writeUInt32LE(session.counter++, 8)
    const nonce = Buffer.concat([Buffer.alloc(4), header.subarray(8)])
    const { outcome, packets } = deliver(
      Buffer.concat([header, encrypt(session.keys.send, nonce, input, NOTHING)]),
    )
    for (const got of packets) {
      const source = Buffer.from(got[0]! >> 4 === 4 ? got.subarray(12, 16) : got.subarray(8, 24)).toString(
        'hex',
      )
      if (!/^(?:0a090001|fd090{27}1)$/.test(source)) throw new Error(`a packet from ${source} came up`)
      if (Buffer.compare(got, input.subarray(0, got.length)) !== 0) throw new Error('other bytes came up')
    }
    return outcome
  },
}

export const targets: readonly FuzzTarget[] = [conf, message, packet]

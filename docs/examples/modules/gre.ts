// GRE with a key (RFC 2784, RFC 2890): IPv4 and IPv6 packets directly in IP, to one remote address.
import { defineDriver } from 'putnext/driver'
import { getUint8, getUint16, msgdsize, prepend, setUint16, setUint32, unprepend } from 'putnext/streams'

// The header: flags and version, the EtherType of the packet inside, and the key.
const HEADER_BYTES = 8
const TYPE_AT = 2
const KEY_AT = 4
const FLAG_KEY = 0x2000
/** A receiver ignores the other bits (RFC 2784 §2.3). This one takes no checksums or sequence numbers. */
const FLAGS_AND_VERSION = 0xfc07
const IPV4 = 0x0800
const IPV6 = 0x86dd

export default defineDriver({
  name: 'gre',
  overhead: HEADER_BYTES,
  settings: options => ({
    key: options.integer('key', 0, 0xffff_ffff),
    remote: options.text('remote'),
    local: options.text('local', '') || undefined,
  }),
  tunnel: ({ key, remote, local }) => ({
    over: { ip: 47 },
    remote,
    local,
    key: { at: KEY_AT, bytes: 4, value: key },
  }),
  open(link, settings) {
    if (link.hasFrames) throw new Error('this GRE carries IP packets: remove "ethernet"')
    return settings
  },
  send(packet, { key }, link) {
    const type = getUint8(packet, 0) >> 4 === 4 ? IPV4 : IPV6
    const mp = prepend(packet, HEADER_BYTES)
    if (mp === null) return link.count('dropped-no-buffers')
    setUint16(mp, 0, FLAG_KEY)
    setUint16(mp, TYPE_AT, type)
    setUint32(mp, KEY_AT, key)
    link.lower[0]!.send(mp)
  },
  receive(mp, _from, _settings, link) {
    if (msgdsize(mp) <= HEADER_BYTES) return link.drop(mp, 'truncated')
    if ((getUint16(mp, 0) & FLAGS_AND_VERSION) !== FLAG_KEY) return link.drop(mp, 'flags')
    const type = getUint16(mp, TYPE_AT)
    if (type !== IPV4 && type !== IPV6) return link.drop(mp, 'not-ip')
    link.deliver(unprepend(mp, HEADER_BYTES))
  },
})

export const compliance = { open: { key: 42, remote: '192.0.2.2' }, foreign: [{ key: 43 }] }

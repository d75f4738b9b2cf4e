// VXLAN (RFC 7348): Ethernet frames in UDP, to one remote address. Links with different VNIs share the port.
import { defineDriver } from 'putnext/driver'
import { getUint8, msgdsize, prepend, setUint32, unprepend } from 'putnext/streams'

// The header (§5): a byte of flags, three reserved bytes, the VNI in three bytes, and one reserved byte.
const HEADER_BYTES = 8
const VNI_AT = 4
/** The flag I: the VNI is valid. */
const FLAG_VNI = 0x08

export default defineDriver({
  name: 'vxlan',
  overhead: HEADER_BYTES,
  settings: options => ({
    vni: options.integer('vni', 0, 0xff_ffff),
    remote: options.text('remote'),
    local: options.text('local', '') || undefined,
    port: options.integer('port', 1, 65_535, 4789),
  }),
  tunnel: ({ vni, remote, local, port }) => ({
    over: { udp: port },
    remote,
    local,
    key: { at: VNI_AT, bytes: 3, value: vni },
  }),
  open(link, settings) {
    if (!link.hasFrames) throw new Error('VXLAN carries frames: add "ethernet: true"')
    return settings
  },
  send(frame, { vni }, link) {
    const mp = prepend(frame, HEADER_BYTES)
    if (mp === null) return link.count('dropped-no-buffers')
    setUint32(mp, 0, FLAG_VNI << 24)
    setUint32(mp, VNI_AT, vni * 256)
    link.lower[0]!.send(mp)
  },
  receive(mp, _from, _settings, link) {
    if (msgdsize(mp) <= HEADER_BYTES) return link.drop(mp, 'truncated')
    if ((getUint8(mp, 0) & FLAG_VNI) === 0) return link.drop(mp, 'flags')
    link.deliver(unprepend(mp, HEADER_BYTES))
  },
})

export const compliance = { ethernet: true, open: { vni: 42, remote: '192.0.2.2' }, foreign: [{ vni: 43 }] }

// An arm with every key, and with each way to name a module.
import { putnext } from 'putnext/streams'

const pass = {
  name: 'pass',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close() {},
  read: { put: putnext },
  write: { put: putnext },
}

export default {
  version: 1,
  name: 'all-keys',
  against: 'private',
  modules: { connection: [pass], link: ['impair', { module: pass, options: { unused: 1 } }] },
  read: 'copy',
  write: 'owned',
  device: { mtu: 9_000, offload: 'checksum' },
}

/** The PROXY protocol, version 1: a client begins with a line that names both ends, and the server removes that line. */
import { defineConnectionModule } from 'putnext/connection'
import { StackError } from 'putnext/streams'

/** Longest line in bytes, with its CRLF. */
const LINE_BYTES = 107
const LINE = /^PROXY (?:TCP[46] \S+ \S+ \d+ \d+|UNKNOWN.*)\r\n$/

export const proxy = defineConnectionModule({
  name: 'proxy',
  open: (_options, former?: { line: string }) => former ?? { line: '' },
  greet(send, _state, { isClient, local, remote }) {
    const ends = `${local.address} ${remote.address} ${local.port} ${remote.port}`
    if (isClient) send(Buffer.from(`PROXY TCP${remote.family} ${ends}\r\n`))
  },
  up(bytes, send, state, _isLast, { isClient }) {
    if (isClient || state.line !== '') {
      send(bytes)
      return bytes.length
    }
    const length = bytes.subarray(0, LINE_BYTES).indexOf('\n') + 1
    if (length === 0 && bytes.length < LINE_BYTES) return 0
    state.line = bytes.toString('latin1', 0, length)
    if (!LINE.test(state.line)) throw new StackError('ERR_PROTOCOL', 'proxy: the client sent no PROXY line')
    return length
  },
})

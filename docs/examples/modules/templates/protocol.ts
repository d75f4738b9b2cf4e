// A datagram protocol. Each node says hello on its links, and remembers the neighbours that it hears.
import { getUint8, getUint16, messageBytes } from 'putnext/streams'
import { defineProtocol } from 'putnext/transport'

// A group and a UDP port for experiments (RFC 4727).
const GROUP = '224.0.0.254'
const PORT = 1021
// A hello has a version in one byte, and the sender's interval in two.
const VERSION = 1
const HELLO_BYTES = 3
const NEIGHBOURS_MAX = 256

export default defineProtocol({
  name: 'hello',
  over: { udp: PORT },
  options: options => ({
    // Try it: change 500 to 50 and save. The counter "hellos" then rises ten times as fast.
    intervalMs: options.integer('intervalMs', 10, 60_000, 500),
  }),
  start(port, { intervalMs }) {
    /** The time until each neighbour counts as lost, in ms. */
    const neighbours = new Map<string, number>()
    const show = (text: string) => port.runtime.watcher?.mark({ kind: 'service', text })
    const links = () =>
      port.links().filter(link => !link.isLoopback && link.addresses.some(one => one.includes('.')))

    const timer = port.timer(() => {
      timer.set(intervalMs)
      const hello = Buffer.of(VERSION, intervalMs >> 8, intervalMs & 0xff)
      for (const { name } of links()) port.send(port.pathTo(GROUP, { link: name }), hello)
      for (const [address, leftMs] of neighbours) {
        if (leftMs > 0) neighbours.set(address, leftMs - intervalMs)
        else if (neighbours.delete(address)) show(`has lost ${address}`)
      }
    })

    return {
      // A node starts its protocols before its links, so the work begins here.
      linksChanged() {
        for (const { name } of links()) port.join(GROUP, name)
        timer.set(0)
      },
      input(path, data) {
        // Check the length first: reading past the end makes the protocol fail.
        if (messageBytes(data) < HELLO_BYTES || getUint8(data, 0) !== VERSION) return port.count('malformed')
        const { address } = path.remote
        if (!neighbours.has(address)) {
          if (neighbours.size === NEIGHBOURS_MAX) return port.count('table-full')
          show(`hears ${address}`)
        }
        neighbours.set(address, 3 * getUint16(data, 1))
        port.count('hellos')
      },
      // For `putnext plumb` and the web UI.
      describe: () => ({ neighbours: [...neighbours.keys()] }),
    }
  },
})

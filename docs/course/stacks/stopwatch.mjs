// A service that times round trips to the echo ports of its neighbours, and puts the times on the timeline.
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { createSocket } from 'putnext/dgram'

const ECHO_PORT = 7
const SIZES = [10, 1_400]
/** Round trips of which the middle one counts: other work on the machine disturbs a single one. */
const TRIPS = 9
const PAUSE_MS = 2_000
const PATIENCE_MS = 1_000

/** @returns the time of a round trip, in µs */
async function timeTrip(host, address, size) {
  const socket = createSocket(host, 'udp4')
  try {
    await once(socket.bind(0), 'listening')
    const answer = once(socket, 'message', { signal: AbortSignal.timeout(PATIENCE_MS) })
    const datagram = Buffer.alloc(size)
    const begunMs = performance.now()
    socket.send(datagram, ECHO_PORT, address)
    await answer
    return Math.round(1_000 * (performance.now() - begunMs))
  } finally {
    socket.close()
  }
}

async function measure(host, address) {
  const times = SIZES.map(() => [])
  for (let trip = 0; trip < TRIPS; trip++)
    for (const [at, size] of SIZES.entries()) times[at].push(await timeTrip(host, address, size))
  return SIZES.map((size, at) => `${times[at].sort((a, b) => a - b)[TRIPS >> 1]} µs for ${size} bytes`).join(
    ', ',
  )
}

async function run(host, servers, signal) {
  for (;;) {
    for (const address of servers) {
      const result = await measure(host, address).catch(() => 'no answer')
      host.runtime.watcher?.mark({ kind: 'service', text: `times ${address}: ${result}` })
    }
    await delay(PAUSE_MS, null, { signal })
  }
}

export default {
  start({ servers }, { host }) {
    const ending = new AbortController()
    const stop = () => ending.abort()
    run(host, servers, ending.signal).catch(stop)
    return { close: stop, abandon: stop }
  },
}

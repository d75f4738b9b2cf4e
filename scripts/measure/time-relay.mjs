// The CPU time of a proxy on relay() and on pipe(), in alternating rounds. Linux's sockets are at both ends, in another
// process. It creates a TUN device, so give it a network of its own:
// unshare -rn node scripts/measure/time-relay.mjs [ROUNDS] [MEGABYTES]
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { connect, createServer, relay } from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'

const [rounds = 15, megabytes = 500] = process.argv.slice(2).map(Number)
const PEER = fileURLToPath(new URL('../../test/interop/relay-peer.mjs', import.meta.url))
const [KERNEL, PROXY] = ['10.77.0.1', '10.77.0.2']
const [RELAY_PORT, PIPE_PORT] = [8000, 8001]

const links = [
  { name: 'tun0', driver: 'tun', addresses: [`${PROXY}/24`], kernel: { addresses: [`${KERNEL}/24`] } },
]
const node = await Node.start(checkNodeConfig({ version: 1, name: 'proxy', links }))
const dial = () => connect(node, { host: KERNEL, port: 9000, allowHalfOpen: true, noDelay: true })
const options = { allowHalfOpen: true, noDelay: true }
const servers = [
  createServer(node, options, client => relay(client, dial())).listen(RELAY_PORT),
  createServer(node, options, client => client.pipe(dial()).pipe(client)).listen(PIPE_PORT),
]
// Without the kernel's two copies at the device.
const copiedBytes = () => node.runtime.arena.copies.stack.bytes + node.runtime.arena.copies.edge.bytes

/** @param {number} port */
async function measure(port) {
  const [before, copied] = [process.cpuUsage(), copiedBytes()]
  const { stdout } = await promisify(execFile)(process.execPath, [
    PEER,
    PROXY,
    `${port}`,
    '1',
    `${megabytes}`,
  ])
  if (stdout !== '1\n') throw new Error('the echo was incomplete')
  const { user, system } = process.cpuUsage(before)
  // The echo crosses the proxy in both directions.
  const bytes = 2e6 * megabytes
  return { msPerGB: ((user + system) * 1e6) / bytes, copies: (copiedBytes() - copied) / bytes }
}

/** @param {number[]} values */
function summary(values) {
  const sorted = values.toSorted((a, b) => a - b).map(value => value.toFixed(2))
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`
}

const pairs = []
// Round 0 warms up the compiler.
for (let round = 0; round <= rounds; round++) {
  const early = round % 2 === 0 ? await measure(PIPE_PORT) : null
  const pair = { relay: await measure(RELAY_PORT), pipe: early ?? (await measure(PIPE_PORT)) }
  if (round > 0) pairs.push(pair)
}
console.log(`Median (range) of ${rounds} rounds:`)
for (const way of /** @type {const} */ (['relay', 'pipe']))
  console.log(
    `${way}: ${summary(pairs.map(pair => pair[way].msPerGB))} ms of CPU time per GB,`,
    `${summary(pairs.map(pair => pair[way].copies))} copies per byte`,
  )
console.log(`relay / pipe: ${summary(pairs.map(pair => pair.relay.msPerGB / pair.pipe.msPerGB))}`)
for (const server of servers) server.close()
await node.close()

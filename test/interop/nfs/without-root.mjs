// Serves the directory of its argument as user 1001, and prints its port and events.
import { loadShim } from '../../../dist/host/shim.js'
import { kernelHost } from '../../../dist/kernel/index.js'
import { NfsServer } from '../../../dist/service/nfs/server.js'

// That user may not be able to read the checkout.
loadShim()
/** @type {string[]} */
const events = []
const host = kernelHost()
host.runtime.event = (_level, name) => void events.push(name)
process.setgid?.(1_001)
process.setuid?.(1_001)
const exports = { data: { directory: process.argv[2] ?? '', insecure: true } }
const server = await NfsServer.start(host, { exports, port: 0, address: '127.0.0.1' })
console.log(JSON.stringify({ port: server.listening[0]?.port, events }))

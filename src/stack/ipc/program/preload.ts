/**
 * Preload for an unmodified program (`node --require`) that moves its sockets to a node. PUTNEXT_PORT names the node's
 * port for programs, and PUTNEXT_CONTROL its control port, which supplies the name lookup settings. PUTNEXT_LATE_MS
 * says how long the node may be down before servers and sockets get an error.
 *
 * docs/reference/supported.md lists how such a program differs from one on the kernel. These are the smaller
 * differences, and the tests of Node.js that fail:
 *
 * - A bound socket that connects from a port on which a server listens gets `EADDRINUSE`, even with `reusePort`,
 *   because only listeners share a port that way.
 * - Closing a shared UDP socket loses its unread datagrams (`cluster-dgram-1`).
 * - The first socket starts the relay, and blocks until the node has answered. After 25 s, `listen` fails with
 *   `ETIMEDOUT` (`child-process-pass-fd`).
 * - There are no descriptors (`net-server-listen-handle`, `dgram-bind-fd*`, `dgram-create-socket-handle*`,
 *   `cluster-dgram-bind-fd`), and no send queue (`dgram-send-queue-info`).
 * - Data to `localhost` takes longer (`http-writable-true-after-close`, sometimes `http2-close-while-writing`).
 */
import { createRequire } from 'node:module'
import { warnOfAddOns } from './add-ons.ts'
import { onChildProcess } from './children.ts'
import { PERMISSION_REFUSAL } from './environment.ts'
import { passHandles } from './handle-passing.ts'
import { interceptInterfaces } from './interfaces.ts'
import { RelayLink } from './link.ts'
import { log } from './log.ts'
import { interceptDns } from './names.ts'
import { explainNoNetwork } from './no-network.ts'
import { interceptTcp } from './tcp.ts'
import { refuseTransfers } from './transfers.ts'
import { interceptUdp } from './udp.ts'

const LATE_MS = 60_000
const path = process.env['PUTNEXT_PORT']

if (path && process.permission !== undefined) {
  log(PERMISSION_REFUSAL)
  process.exit(1)
}

if (path) {
  const lateMs = Number(process.env['PUTNEXT_LATE_MS'] ?? LATE_MS)
  const link = new RelayLink(path, process.env['PUTNEXT_CONTROL'] || null, lateMs, clusterName())
  const sockets = { tcp: interceptTcp(link), udp: interceptUdp(link) }
  interceptDns(link)
  interceptInterfaces(link)
  passHandles(process, sockets)
  const explain = explainNoNetwork()
  onChildProcess(child => {
    passHandles(child, sockets)
    explain(child)
  })
  refuseTransfers(sockets.tcp)
  warnOfAddOns()
  process.on('exit', () => link.end())
}

/** Loads `node:cluster` only in a process that has a parent, since it reads its settings when it loads. */
function clusterName(): string | null {
  const isWorker =
    process.send !== undefined && createRequire(import.meta.url)('node:cluster').isWorker === true
  return isWorker ? `cluster ${process.ppid}` : null
}

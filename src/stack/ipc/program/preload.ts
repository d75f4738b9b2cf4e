/**
 * Preload for an unmodified program (`node --require`) that moves its sockets to a node. PUTNEXT_PORT names the node's
 * port for programs, and PUTNEXT_CONTROL its control port, which supplies the name lookup settings. PUTNEXT_LATE_MS
 * says how long the node may be down before servers and sockets get an error.
 */
import { createRequire } from 'node:module'
import { warnOfAddOns } from './add-ons.ts'
import { leadChildren } from './children.ts'
import { PERMISSION_REFUSAL } from './environment.ts'
import { passHandles } from './handle-passing.ts'
import { leadInterfaces } from './interfaces.ts'
import { RelayLink } from './link.ts'
import { leadNames } from './names.ts'
import { say } from './say.ts'
import { leadTcp } from './tcp.ts'
import { refuseTransfers } from './transfers.ts'
import { leadUdp } from './udp.ts'

const LATE_MS = 60_000
const path = process.env['PUTNEXT_PORT']

if (path && process.permission !== undefined) {
  say(PERMISSION_REFUSAL)
  process.exit(1)
}

if (path) {
  const lateMs = Number(process.env['PUTNEXT_LATE_MS'] ?? LATE_MS)
  const link = new RelayLink(path, process.env['PUTNEXT_CONTROL'] || null, lateMs, clusterName())
  const sockets = { tcp: leadTcp(link), udp: leadUdp(link) }
  leadNames(link)
  leadInterfaces(link)
  passHandles(process, sockets)
  leadChildren(child => passHandles(child, sockets))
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

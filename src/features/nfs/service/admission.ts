/** Decides who may use an export, and whose user IDs the server believes. The log explains each refusal once. */

import { peerAddress } from '../../../distributed/rpc/peer-address.ts'
import type { RpcContext } from '../../../distributed/rpc/stub-types.ts'
import { type IpAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { forwardedClients, SAME_NODE } from '../../../stack/socket/forwarded.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { trustOf } from '../../../stack/transport/trust.ts'
import type { NfsExport } from './nfs-export.ts'

/** `nobody`: the caller may use the export, but not as the user that it names. */
export type ClientTrust = 'believed' | 'nobody' | 'wrong host' | 'wrong port'

/** Only root can call from a lower port. */
const FIRST_UNPRIVILEGED_PORT = 1_024
/** Maximum number of cached peers, and of remembered refusals. */
const PEERS_MAX = 4_096
/** Shortest time between two lines of the log, in microseconds. */
const LOG_INTERVAL_US = 1_000_000

const parsePeerAddress = (text: string): IpAddress | null =>
  parseAddress(text.replace(/^::ffff:(?=\d+\.)|%.*/g, ''))

interface Peer {
  readonly text: string
  readonly address: IpAddress | null
  readonly isPrivileged: boolean
}

export class ExportAdmission {
  /** Called with the address and port of each client that calls for the first time. */
  onPeer: (peer: string) => void = () => {}
  private readonly runtime: Runtime
  private readonly peers = new BoundedMap<string, Peer>(PEERS_MAX)
  private readonly reported = new BoundedMap<string, true>(PEERS_MAX)
  private nextLogAt = Number.NEGATIVE_INFINITY

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  trustLevel(exported: NfsExport, context: RpcContext): ClientTrust {
    const { identity } = context.principal
    const { address, isPrivileged } = this.weakestOf(exported, context)
    if (address === null || !exported.admits(address)) return 'wrong host'
    const hasPort = isPrivileged || exported.isInsecure
    // A certificate names a caller, but does not entitle it to speak for the users of a machine, unless it is a node's.
    const isListed = exported.hasHosts || identity?.kind === 'node' || trustOf(this.runtime) === null
    if (hasPort) return isListed ? 'believed' : 'nobody'
    return identity === undefined ? 'wrong port' : 'nobody'
  }

  admits(exported: NfsExport, context: RpcContext): boolean {
    const trust = this.trustLevel(exported, context)
    if (trust !== 'believed') this.explain(exported, this.weakestOf(exported, context), trust)
    return trust === 'believed' || trust === 'nobody'
  }

  /** Of a caller and the clients that it names: one that the export does not list, or else one with a high port. */
  private weakestOf(exported: NfsExport, { peer, connection }: RpcContext): Peer {
    let weakest = this.peerOf(peer)
    const clients = connection && forwardedClients.get(connection)
    if (clients === undefined) return weakest
    for (const { address: text, port } of clients) {
      if (weakest.address === null || !exported.admits(weakest.address)) break
      const isPrivileged = weakest.isPrivileged && port < FIRST_UNPRIVILEGED_PORT
      weakest =
        text === SAME_NODE
          ? { ...weakest, isPrivileged }
          : { text, address: parsePeerAddress(text), isPrivileged }
    }
    return weakest
  }

  private peerOf(text: string): Peer {
    let peer = this.peers.get(text)
    if (peer !== undefined) return peer
    const port = Number(text.slice(text.lastIndexOf(':') + 1))
    const host = peerAddress(text)
    peer = { text: host, address: parsePeerAddress(host), isPrivileged: port < FIRST_UNPRIVILEGED_PORT }
    this.peers.set(text, peer)
    this.onPeer(text)
    return peer
  }

  private explain({ name, isInsecure }: NfsExport, peer: Peer, trust: ClientTrust): void {
    const now = this.runtime.clock.now()
    if (now < this.nextLogAt) return
    const address = peer.text
    const line =
      trust === 'wrong host' || isInsecure || peer.isPrivileged ? `"hosts: [${address}]"` : '"insecure: true"'
    const key = `${name} ${address} ${line}`
    if (this.reported.has(key)) return
    this.reported.set(key, true)
    this.nextLogAt = now + LOG_INTERVAL_US
    const remedy = `add ${line} to services.nfs.exports.${name}`
    if (trust === 'nobody')
      this.runtime.event(
        'info',
        'nfs.as-nobody',
        `${address} acts as the user nobody. To believe its user IDs, ${remedy}`,
      )
    else {
      const reason = trust === 'wrong host' ? 'is not listed' : 'calls from an unprivileged port'
      const risk = trust === 'wrong port' ? '. Any user there can then act as any other' : ''
      this.runtime.event('warn', 'nfs.refused', `${address} ${reason}. To admit it, ${remedy}${risk}`)
    }
  }
}

/** Decides who may use an export, and whose user IDs the server believes. The log explains each refusal once. */

import { peerAddress } from '../../../distributed/rpc/peer-address.ts'
import type { RpcContext } from '../../../distributed/rpc/stub-types.ts'
import { type IpAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { forwardedClients, SAME_NODE } from '../../../stack/socket/forwarded.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { trustOf } from '../../../stack/transport/trust.ts'
import type { Exported } from './exported.ts'

/** `nobody`: the caller may use the export, but not as the user that it names. */
export type ClientTrust = 'believed' | 'nobody' | 'wrong host' | 'wrong port'

/** Only root can call from a lower port. */
const FIRST_UNPRIVILEGED_PORT = 1_024
/** Maximum number of cached peers, and of remembered refusals. */
const PEERS_MAX = 4_096
/** Shortest time between two lines of the log, in microseconds. */
const QUIET_US = 1_000_000

const addressIn = (text: string): IpAddress | null => parseAddress(text.replace(/^::ffff:(?=\d+\.)|%.*/g, ''))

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
  private quietUntil = Number.NEGATIVE_INFINITY

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  standing(exported: Exported, context: RpcContext): ClientTrust {
    const { identity } = context.principal
    const { address, isPrivileged } = this.weakestOf(exported, context)
    if (address === null || !exported.admits(address)) return 'wrong host'
    const hasPort = isPrivileged || exported.isInsecure
    // A certificate names a caller, but does not entitle it to speak for the users of a machine, unless it is a node's.
    const isListed = exported.hasHosts || identity?.kind === 'node' || trustOf(this.runtime) === null
    if (hasPort) return isListed ? 'believed' : 'nobody'
    return identity === undefined ? 'wrong port' : 'nobody'
  }

  admits(exported: Exported, context: RpcContext): boolean {
    const standing = this.standing(exported, context)
    if (standing !== 'believed') this.explain(exported, this.weakestOf(exported, context), standing)
    return standing === 'believed' || standing === 'nobody'
  }

  /** Of a caller and the clients that it names: one that the export does not list, or else one with a high port. */
  private weakestOf(exported: Exported, { peer, connection }: RpcContext): Peer {
    let weakest = this.peerOf(peer)
    const clients = connection && forwardedClients.get(connection)
    if (clients === undefined) return weakest
    for (const { address: text, port } of clients) {
      if (weakest.address === null || !exported.admits(weakest.address)) break
      const isPrivileged = weakest.isPrivileged && port < FIRST_UNPRIVILEGED_PORT
      weakest =
        text === SAME_NODE ? { ...weakest, isPrivileged } : { text, address: addressIn(text), isPrivileged }
    }
    return weakest
  }

  private peerOf(text: string): Peer {
    let peer = this.peers.get(text)
    if (peer !== undefined) return peer
    const port = Number(text.slice(text.lastIndexOf(':') + 1))
    const host = peerAddress(text)
    peer = { text: host, address: addressIn(host), isPrivileged: port < FIRST_UNPRIVILEGED_PORT }
    this.peers.set(text, peer)
    this.onPeer(text)
    return peer
  }

  private explain({ name, isInsecure }: Exported, peer: Peer, standing: ClientTrust): void {
    const now = this.runtime.clock.now()
    if (now < this.quietUntil) return
    const address = peer.text
    const line =
      standing === 'wrong host' || isInsecure || peer.isPrivileged
        ? `"hosts: [${address}]"`
        : '"insecure: true"'
    const key = `${name} ${address} ${line}`
    if (this.reported.has(key)) return
    this.reported.set(key, true)
    this.quietUntil = now + QUIET_US
    const remedy = `add ${line} to services.nfs.exports.${name}`
    if (standing === 'nobody')
      this.runtime.event(
        'info',
        'nfs.as-nobody',
        `${address} acts as the user nobody. To believe its user IDs, ${remedy}`,
      )
    else {
      const why = standing === 'wrong host' ? 'is not listed' : 'calls from an unprivileged port'
      const risk = standing === 'wrong port' ? '. Any user there can then act as any other' : ''
      this.runtime.event('warn', 'nfs.refused', `${address} ${why}. To admit it, ${remedy}${risk}`)
    }
  }
}

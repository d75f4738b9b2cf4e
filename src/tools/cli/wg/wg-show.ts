/** `putnext wg show`, in the formats of wg(8). */

import { knownNodes } from '../../../node/base/find-node.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { BINARY_UNITS, counted, formatInUnits } from '../../../stack/base/text/quantities.ts'
import type { TunnelPeerStatus, TunnelStatus } from '../../../stack/driver/wireguard/status.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'

interface LinkView extends TunnelStatus {
  readonly node: string
  readonly link: string
}

type Cells = readonly (string | number)[]

const NONE = '(none)'
const HIDDEN = '(hidden)'
const keepaliveOf = (peer: TunnelPeerStatus): string | number => peer.persistentKeepalive || 'off'
const perPeer =
  (cells: (peer: TunnelPeerStatus) => Cells) =>
  ({ peers }: TunnelStatus): Cells[] =>
    peers.map(peer => [peer.publicKey, ...cells(peer)])

export const FIELDS: Readonly<Record<string, (link: TunnelStatus) => Cells[]>> = {
  'public-key': link => [[link.publicKey]],
  'listen-port': link => [[link.listenPort]],
  peers: perPeer(() => []),
  endpoints: perPeer(peer => [peer.endpoint ?? NONE]),
  'allowed-ips': perPeer(peer => [peer.allowedIps.join(' ') || NONE]),
  'latest-handshakes': perPeer(peer => [peer.latestHandshake]),
  transfer: perPeer(peer => [peer.receivedBytes, peer.sentBytes]),
  'persistent-keepalive': perPeer(peer => [keepaliveOf(peer)]),
  dump: link => [
    [HIDDEN, link.publicKey, link.listenPort, 'off'],
    ...perPeer(peer => [
      peer.hasPresharedKey ? HIDDEN : NONE,
      peer.endpoint ?? NONE,
      peer.allowedIps.join(',') || NONE,
      peer.latestHandshake,
      peer.receivedBytes,
      peer.sentBytes,
      keepaliveOf(peer),
    ])(link),
  ],
}

export const wgShow: CommandRun = async invocation => {
  const { args, out, host } = invocation
  const node = args.optional('NODE') ?? 'all'
  const field = args.optional('FIELD')
  if (field !== undefined && !Object.hasOwn(FIELDS, field))
    throw new UsageError(`there is no field "${field}"`, `fields: ${Object.keys(FIELDS).join(', ')}`)
  // The socket of a node that was killed is still there, and must not hide the others.
  const queryAllNodes = (): Promise<LinkView[]>[] =>
    knownNodes(host.env).map(name => queryLinks(invocation, name).catch(() => []))
  const links =
    node === 'all' ? (await Promise.all(queryAllNodes())).flat() : await queryLinks(invocation, node)
  const hint = 'start one with "putnext node run wg0.conf"'
  if (links.length === 0 && node !== 'all')
    throw new StackError('ERR_NOT_FOUND', `${node} has no WireGuard link`, { hint })
  if (links.length === 0) out.note(`no running node has a WireGuard link; ${hint}`)
  const isNamed = node === 'all' || links.length > 1
  const rows = (link: LinkView): string[] =>
    FIELDS[field!]!(link).map(cells => [...(isNamed ? [link.link] : []), ...cells].join('\t'))
  out.report(
    { links },
    field === undefined ? links.map(formatLink).join('\n\n') : links.flatMap(rows).join('\n'),
  )
}

async function queryLinks(invocation: Invocation, node: string): Promise<LinkView[]> {
  const client = nodeClient(invocation, node)
  const views: LinkView[] = []
  for (const { name, driver } of (await client.status()).links) {
    if (driver !== 'wireguard') continue
    const { answer } = await client.change({ op: 'ioctl', stream: name, command: 'wireguard.show' })
    views.push({ node, link: name, ...(answer as TunnelStatus) })
  }
  return views
}

function formatLink({ node, link, publicKey, listenPort, peers }: LinkView): string {
  const head = [
    `interface: ${link}`,
    ...(node === link ? [] : [`  node: ${node}`]),
    `  public key: ${publicKey}`,
    `  private key: ${HIDDEN}`,
    `  listening port: ${listenPort}`,
  ]
  const recentFirst = peers.toSorted((a, b) => b.latestHandshake - a.latestHandshake)
  return [head.join('\n'), ...recentFirst.map(formatPeer)].join('\n\n')
}

function formatPeer(peer: TunnelPeerStatus): string {
  const { endpoint, latestHandshake, receivedBytes, sentBytes, persistentKeepalive } = peer
  const age = Math.floor(Date.now() / 1_000) - latestHandshake
  return [
    `peer: ${peer.publicKey}`,
    peer.hasPresharedKey && `preshared key: ${HIDDEN}`,
    endpoint !== null && `endpoint: ${endpoint}`,
    `allowed ips: ${peer.allowedIps.join(', ') || NONE}`,
    latestHandshake > 0 && `latest handshake: ${age > 0 ? `${formatSeconds(age)} ago` : 'Now'}`,
    receivedBytes + sentBytes > 0 &&
      `transfer: ${formatBytes(receivedBytes)} received, ${formatBytes(sentBytes)} sent`,
    persistentKeepalive > 0 && `persistent keepalive: every ${formatSeconds(persistentKeepalive)}`,
  ]
    .filter(line => line !== false)
    .join('\n  ')
}

function formatSeconds(seconds: number): string {
  const parts = {
    day: seconds / 86_400,
    hour: (seconds / 3_600) % 24,
    minute: (seconds / 60) % 60,
    second: seconds % 60,
  }
  return Object.entries(parts)
    .flatMap(([unit, count]) => (count < 1 ? [] : [counted(Math.floor(count), unit)]))
    .join(', ')
}

/** Formats a size as `wg show` does. */
const formatBytes = (bytes: number): string =>
  formatInUnits(bytes, 1_024, BINARY_UNITS, (amount, power) => amount.toFixed(power === 0 ? 0 : 2))

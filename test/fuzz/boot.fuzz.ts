import { safePathSegments } from '../../src/features/boot/service/boot-files.ts'
import { emitServerMessage, readClientMessage } from '../../src/features/boot/service/dhcp-message.ts'
import { replyTo } from '../../src/features/boot/service/dhcp-replies.ts'
import { SubnetLeases } from '../../src/features/boot/service/leases.ts'
import { BootMachines } from '../../src/features/boot/service/machines.ts'
import { parseAddressWord, parseWordPrefix } from '../../src/features/boot/service/settings.ts'
import { negotiateOptions, readTftp, WINDOW_BYTES_MAX } from '../../src/features/boot/service/tftp-message.ts'
import { assert } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { dhcpRequest, IPXE, pxe, tftpAck, tftpRequest } from '../support/boot.ts'
import type { FuzzTarget } from './target.ts'

const mac = '02:00:00:00:00:01'
const SUBNET = { subnet: '10.0.0.0/24', pool: '10.0.0.1-10.0.0.3', dns: [], lease: 60_000 }
/** Another client has 10.0.0.2, and the server has 10.0.0.1. */
const TAKEN = {
  address: parseAddressWord('10.0.0.2'),
  mac: 'other',
  state: 'bound',
  untilMs: 1,
  hostName: '',
} as const

function dhcp(input: Uint8Array, random: Random): string {
  const message = readClientMessage(input)
  if (message === null) return 'malformed'
  const leases = new SubnetLeases(SUBNET, new Map(), [TAKEN])
  const machines = new BootMachines({ machines: {}, anyone: { prefix: 'm', labels: {}, groups: [] } })
  const addresses = [parseWordPrefix('10.0.0.1/24')!]
  const arrival = {
    addresses,
    isBroadcast: random.below(2) === 0,
    isForProxy: random.below(2) === 0,
    nowMs: 0,
  }
  const outcomes = [[leases], []].map(subnets => {
    const reply = replyTo({ subnets, machines, port: 65_535, warn() {} }, message, arrival)
    if (typeof reply === 'string') return reply
    assert(
      [0, parseAddressWord('10.0.0.3')].includes(reply.yours ?? 0),
      'the address is not a free one of the pool',
    )
    assert(emitServerMessage(message, reply).length <= 1_472, 'the reply does not fit into a frame')
    return reply.type
  })
  assert(leases.byAddress.get(TAKEN.address) === TAKEN, "another client's lease has changed")
  return `${outcomes} ${message.loader}`
}

function tftp(input: Uint8Array): string {
  const message = readTftp(Buffer.from(input))
  if (message.kind !== 'read') return message.kind
  const { blockBytes, windowBlocks, timeoutSeconds } = negotiateOptions(message, 1_000, 8_968)
  assert(blockBytes >= 8 && blockBytes <= 8_968, 'the block does not fit the link')
  assert(windowBlocks >= 1 && windowBlocks * blockBytes <= WINDOW_BYTES_MAX, 'the window is out of range')
  assert(timeoutSeconds >= 1 && timeoutSeconds <= 255, 'the timeout is out of range')
  const names = safePathSegments(message.path)
  assert(!/\/\.|\\/.test(`/${names?.join('/')}`), 'the path is hidden, or leaves the folder')
  return `${names?.length} ${message.options.size}`
}

export const targets: readonly FuzzTarget[] = [
  {
    name: 'boot-dhcp',
    seeds: [
      dhcpRequest({ type: 1, mac, options: { ...pxe(7), 97: 'id', 55: [231], 57: [5, 220] } }),
      dhcpRequest({
        type: 3,
        mac,
        relay: '10.0.0.9',
        options: { ...IPXE, 50: [10, 0, 0, 3], 54: [10, 0, 0, 1], 82: 'relay' },
      }),
      dhcpRequest({ type: 4, mac, options: { 50: [10, 0, 0, 2] } }),
      dhcpRequest({ type: 7, mac, client: '10.0.0.2', options: { 12: 'name', 52: [3] } }),
    ].map(seed => Uint8Array.from(seed)),
    run: dhcp,
  },
  {
    name: 'boot-tftp',
    seeds: [
      tftpRequest(1, 'a/b', 'octet', 'blksize', 1_468, 'windowsize', 64, 'timeout', 255, 'tsize', 0),
      tftpRequest(1, '..\\a', 'netascii'),
      tftpAck(1),
    ].map(seed => Uint8Array.from(seed)),
    run: tftp,
  },
]

import { describe, expect, it } from 'vitest'
import { dhcpReply, dhcpRequest, IPXE, octets, pxe, type RawDhcp } from '../../../../test/support/boot.ts'
import { checkNodeConfig } from '../../../entry/node.ts'
import type { NodeConfigInput } from '../../../node/config/config.ts'
import { emitServerMessage, readClientMessage } from './dhcp-message.ts'
import { replyTo } from './dhcp-replies.ts'
import { LeaseTables } from './lease-file.ts'
import { BootMachines } from './machines.ts'
import { parseWordPrefix } from './settings.ts'

const [DISCOVER, OFFER, REQUEST, DECLINE, ACK, NAK, RELEASE, INFORM] = [1, 2, 3, 4, 5, 6, 7, 8]
const mac = (number: number): string => `02:00:00:00:00:0${number}`
const LAN = { subnet: '10.0.0.0/24', pool: '10.0.0.1-10.0.0.5', router: '10.0.0.2', lease: '1h' }
const FAR = { subnet: '10.9.0.0/24', pool: '10.9.0.1-10.9.0.9' }
const MACHINES = { pc1: { mac: mac(1), address: '10.0.0.3' } }

const configOf = (options: object) =>
  checkNodeConfig({
    version: 1,
    name: 'head',
    services: { boot: { directory: '.', ...options } },
  } as NodeConfigInput).services.boot!

/** The server is 10.0.0.1, so its pool has only .4 and .5 left. */
function serverWith(options: object = { dhcp: [LAN, FAR], machines: MACHINES }, saved = '[]') {
  const config = configOf(options)
  const tables = new LeaseTables(config, JSON.parse(saved))
  const warnings: string[] = []
  const setup = {
    subnets: tables.subnets,
    machines: new BootMachines(config),
    port: 6980,
    warn: (event: string) => void warnings.push(event),
  }
  const arrival = {
    addresses: [parseWordPrefix('10.0.0.1/24')!],
    isBroadcast: true,
    isForProxy: false,
    nowMs: 0,
  }
  const ask = (raw: RawDhcp, more: object = {}) => {
    const message = readClientMessage(dhcpRequest(raw))!
    const reply = replyTo(setup, message, { ...arrival, ...more })
    return typeof reply === 'string' ? reply : dhcpReply(emitServerMessage(message, reply))
  }
  const reply = (raw: RawDhcp, more: object = {}) => ask(raw, more) as ReturnType<typeof dhcpReply>
  const select = (number: number, address: string, server = '10.0.0.1') =>
    ask({ type: REQUEST, mac: mac(number), options: { 50: octets(address), 54: octets(server) } })
  const lease = (number: number): string => {
    const { yours, options } = reply({ type: DISCOVER, mac: mac(number) })
    expect(select(number, yours, options.get(54)!.join('.'))).toMatchObject({ type: ACK, yours })
    return yours
  }
  return { arrival, ask, reply, select, lease, warnings, save: () => JSON.stringify(tables) }
}

describe('boot: a DHCP server', () => {
  it('skips its own, the router’s and fixed addresses, and gives none twice', () => {
    const { ask, lease, select } = serverWith()
    expect([lease(2), lease(3), lease(1), lease(2)]).toEqual(['10.0.0.4', '10.0.0.5', '10.0.0.3', '10.0.0.4'])
    expect(ask({ type: DISCOVER, mac: mac(4) })).toBe('no-address')
    for (const taken of ['10.0.0.1', '10.0.0.3', '10.0.0.4', '10.0.0.77'])
      expect(select(4, taken)).toMatchObject({ type: NAK })
  })

  function withTwoSubnets(machines: object, saved?: string) {
    const server = serverWith({ dhcp: [LAN, { ...FAR, pool: '10.9.0.1-10.9.0.2' }], machines }, saved)
    server.arrival.addresses.push(parseWordPrefix('10.9.0.1/24')!)
    return server
  }

  it('RFC 2131 §4.3.1: uses every subnet of a link, and warns when all are full', () => {
    const { ask, lease, warnings } = withTwoSubnets(MACHINES)
    expect([2, 3, 4, 4].map(lease)).toEqual(['10.0.0.4', '10.0.0.5', '10.9.0.2', '10.9.0.2'])
    expect(ask({ type: INFORM, mac: mac(6), client: '10.9.0.77' })).toMatchObject({ type: ACK })
    expect(warnings).toEqual([])
    expect([ask({ type: DISCOVER, mac: mac(5) }), warnings]).toEqual(['no-address', ['boot.no-address']])
  })

  it('moves a machine to its new fixed address in another subnet of the link', () => {
    const before = withTwoSubnets({})
    const old = before.lease(1)
    const { lease, select } = withTwoSubnets({ pc1: { mac: mac(1), address: '10.9.0.7' } }, before.save())
    expect([select(1, old), lease(1)]).toMatchObject([{ type: NAK }, '10.9.0.7'])
  })

  it('passes a fixed address to the new card of its machine', () => {
    const before = serverWith()
    before.lease(1)
    const { lease } = serverWith(
      { dhcp: LAN, machines: { pc1: { ...MACHINES.pc1, mac: mac(2) } } },
      before.save(),
    )
    expect([lease(2), lease(1)]).toEqual(['10.0.0.3', '10.0.0.4'])
  })

  it('gives an address of the pool while another client holds the fixed one', () => {
    const before = serverWith({ dhcp: LAN })
    expect(before.lease(2)).toBe('10.0.0.3')
    const { lease, select, warnings } = serverWith(undefined, before.save())
    expect([lease(1), warnings]).toEqual(['10.0.0.4', ['boot.address-held']])
    expect([select(2, '10.0.0.3'), lease(2)]).toMatchObject([{ type: NAK }, '10.0.0.5'])
    expect([select(1, '10.0.0.4'), lease(1)]).toMatchObject([{ type: NAK }, '10.0.0.3'])
  })

  it('keeps an ended lease for its holder until it needs the address', () => {
    const { ask, lease, arrival } = serverWith()
    lease(2)
    expect(ask({ type: RELEASE, mac: mac(3), client: '10.0.0.4' })).toBe('ignored')
    expect(ask({ type: RELEASE, mac: mac(2), client: '10.0.0.4' })).toBe('released')
    expect([lease(3), lease(2)]).toEqual(['10.0.0.5', '10.0.0.4'])
    arrival.nowMs = 1_000
    lease(2)
    arrival.nowMs = 3_602_000
    expect(lease(4)).toBe('10.0.0.5')
  })

  it('RFC 2131 §4.3.2: frees an offer when the client chooses another server, or none', () => {
    const { ask, select, arrival } = serverWith()
    for (const number of [2, 3]) ask({ type: DISCOVER, mac: mac(number) })
    expect(select(2, '10.0.0.99', '10.0.0.254')).toBe('ignored')
    expect(ask({ type: DISCOVER, mac: mac(4) })).toMatchObject({ type: OFFER, yours: '10.0.0.4' })
    expect(ask({ type: DISCOVER, mac: mac(5) })).toBe('no-address')
    arrival.nowMs = 60_000
    expect(ask({ type: DISCOVER, mac: mac(5) })).toMatchObject({ type: OFFER })
  })

  it('RFC 2131 §4.3.2: a rebooted client gets its address, a refusal on the wrong network, or silence if unknown', () => {
    const { ask, lease } = serverWith()
    const reboot = (number: number, address: string) =>
      ask({ type: REQUEST, mac: mac(number), options: { 50: octets(address) } })
    lease(2)
    expect(reboot(2, '10.0.0.4')).toMatchObject({ type: ACK })
    expect(reboot(1, '10.0.0.5')).toMatchObject({ type: NAK })
    expect(reboot(3, '192.168.1.7')).toMatchObject({ type: NAK })
    expect(reboot(3, '10.0.0.5')).toBe('ignored')
    // After the loss of the file, a renewal restores the lease.
    expect(ask({ type: REQUEST, mac: mac(3), client: '10.0.0.5' })).toMatchObject({ type: ACK })
  })

  it('RFC 2131 §4.3.3: does not offer a declined address for ten minutes', () => {
    const { ask, lease, arrival } = serverWith()
    const decline = (number: number) =>
      ask({ type: DECLINE, mac: mac(number), options: { 50: octets('10.0.0.4') } })
    lease(2)
    expect([decline(3), decline(2), lease(2)]).toEqual(['ignored', 'declined', '10.0.0.5'])
    expect(ask({ type: DISCOVER, mac: mac(3) })).toBe('no-address')
    arrival.nowMs = 600_000
    expect(lease(3)).toBe('10.0.0.4')
  })

  it('RFC 2131 §4.3.5: informs without an address or a lease time', () => {
    const { yours, options } = serverWith().reply({
      type: INFORM,
      mac: mac(2),
      client: '10.0.0.77',
      options: { 55: [231] },
    })
    expect([yours, options.has(51), `${options.get(231)}`]).toEqual([
      '0.0.0.0',
      false,
      'http://10.0.0.1:6980',
    ])
  })

  it('RFC 3046: serves the subnet of a relay, and returns its option last', () => {
    const { ask, reply } = serverWith()
    const relayed = { mac: mac(1), relay: '10.9.0.1' }
    const offer = reply({ ...relayed, type: DISCOVER, options: { 82: [1, 1, 7], 61: 'id' } })
    expect([offer.yours, `${offer.options.get(61)}`, [...offer.options].at(-1)]).toEqual([
      '10.9.0.2',
      'id',
      [82, Buffer.of(1, 1, 7)],
    ])
    expect(ask({ ...relayed, type: REQUEST, options: { 50: octets('10.0.0.3') } })).toMatchObject({
      type: NAK,
      isBroadcast: true,
    })
    expect(ask({ type: REQUEST, mac: mac(1), client: '10.9.0.2' }, { isBroadcast: false })).toMatchObject({
      type: ACK,
    })
    expect(ask({ type: DISCOVER, mac: mac(1), relay: '10.8.0.1' })).toBe('ignored')
  })

  it.each([
    [pxe(0), 'undionly.kpxe'],
    [pxe(7), 'ipxe.efi'],
    [pxe(11), 'ipxe-arm64.efi'],
    [{ ...IPXE, 175: [21, 1, 1] }, 'undionly.kpxe'],
    [IPXE, `http://10.0.0.1:6980/boot/ipxe?mac=${mac(1)}`],
  ])('names the boot file to listed machines only, as a server and as a proxy: %#', (options, file) => {
    const [server, proxy] = [serverWith(), serverWith({ machines: MACHINES })]
    const discover = { type: DISCOVER, mac: mac(1), options }
    expect(server.ask(discover)).toMatchObject({ file, nextServer: '10.0.0.1', yours: '10.0.0.3' })
    expect(server.ask({ ...discover, mac: mac(2) })).toMatchObject({ file: '', nextServer: '0.0.0.0' })
    expect(proxy.ask(discover)).toMatchObject({ type: OFFER, file, yours: '0.0.0.0' })
    expect(proxy.ask({ ...discover, type: REQUEST })).toBe('ignored')
    expect(proxy.ask({ ...discover, type: REQUEST }, { isForProxy: true })).toMatchObject({ type: ACK, file })
    expect(proxy.ask({ ...discover, mac: mac(2) })).toBe('not-admitted')
    expect(proxy.ask({ type: DISCOVER, mac: mac(1) })).toBe('ignored')
  })

  it.each([
    [{ dhcp: { ...LAN, pool: '10.0.0.9-10.0.0.255' } }, 'must go from a lower to a higher address'],
    [{ dhcp: { ...LAN, pool: '10.0.0.9' } }, 'must be FIRST-LAST'],
    [{ dhcp: { ...LAN, router: '10.1.0.1' } }, 'must be in 10.0.0.0/24'],
    [{ dhcp: [LAN, { subnet: '10.0.0.0/8' }] }, 'overlaps'],
    [{ dhcp: { subnet: '10.0.0.0/8', pool: '10.0.0.1-10.1.0.0' } }, 'may have 16384'],
    [{ dhcp: FAR, machines: MACHINES }, 'must be in a subnet'],
    [{ machines: { ...MACHINES, pc2: { mac: mac(1) } } }, 'pc1 and pc2 both have'],
    [{ machines: { head: { mac: mac(1) } } }, 'is this node'],
    [{ machines: { pc1: { mac: 'ff:ff:ff:ff:ff:ff' } } }, 'hardware address of a card'],
    [{ arguments: 'a\nshell' }, 'one line'],
  ])('refuses the options %j', (options, message) => expect(() => configOf(options)).toThrow(message))
})

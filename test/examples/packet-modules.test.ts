/** docs/examples/modules/nat.ts, tunnel.ts and gate.ts. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildMessage, buildPacket, IPPROTO_GRE, type PacketSpec, SYN } from 'putnext/packet'
import { type AnyModule, makeLinkInfo, readLinkInfo } from 'putnext/streams'
import { flat, insertBetween, makeRig, makeTestRuntime, moduleCompliance } from 'putnext/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { gate } from '../../docs/examples/modules/gate.ts'
import { nat, compliance as natRules } from '../../docs/examples/modules/nat.ts'
import { tunnel, compliance as tunnelRules } from '../../docs/examples/modules/tunnel.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { pcap } from '../support/pcap.ts'
import { until } from '../support/until.ts'

function rigOf(module: AnyModule, options: unknown) {
  const test = makeTestRuntime()
  onTestFinished(test.finish)
  const rig = makeRig(test)
  const q = insertBetween(rig, module, options)
  const pass = (from: 'top' | 'bottom', to: 'top' | 'bottom') => (spec: PacketSpec | Uint8Array) => {
    rig[to].discard()
    rig[from].send(buildMessage(test.arena, spec))
    return rig[to].got.map(flat)
  }
  return {
    ...rig,
    down: pass('top', 'bottom'),
    up: pass('bottom', 'top'),
    counters: () => module.counters!(q.state),
  }
}

describe('nat', () => {
  it('keeps the rules, in at most 25 lines', () => {
    for (const { run } of moduleCompliance(() => nat, natRules)) run()
    const source = readFileSync(new URL('../../docs/examples/modules/nat.ts', import.meta.url), 'utf8')
    expect(source.trimEnd().split('\n').length).toBeLessThanOrEqual(25)
  })

  it.each([
    ['10.1.0.10', '10.2.0.99', '10.9.0.1', 3],
    ['fd01::10', 'fd02::99', 'fd09::1', 1],
  ])('translates %s to %s and back, also in ICMP errors', (inside, outside, far, type) => {
    const { up, down } = rigOf(nat, natRules.open)
    const syn = (source: string, destination: string, mss = 1200) =>
      buildPacket({ source, destination, tcp: { flags: SYN, options: [{ mss }] } })
    const error = (source: string, destination: string) =>
      buildPacket({ source, destination, icmp: { type }, payload: syn(destination, source) })
    expect(down(syn(inside, far, 1460))).toEqual([syn(outside, far)])
    expect(up(syn(far, outside, 1460))).toEqual([syn(far, inside)])
    expect(down(error(inside, far))).toEqual([error(outside, far)])
    expect(up(error(far, outside))).toEqual([error(far, inside)])
    expect(down(syn(far, inside, 536))).toEqual([syn(far, inside, 536)])
  })

  it.each([
    [{}, '"inside" is required, and must be an IP address'],
    [{ inside: ['10.0.0.1', '10.0.0.2'] }, '"10.0.0.2" is a second IPv4 address'],
    [{ inside: '10.0.0.1', outside: 'fd00::1' }, '"outside" must have IPv4 only'],
  ])('refuses %j', (options, text) => expect(() => rigOf(nat, options)).toThrow(text))
})

describe('tunnel', () => {
  const ENDS = [
    { local: '192.0.2.1', remote: '192.0.2.2', mtu: 1476 },
    { local: '2001:db8::1', remote: '2001:db8::2', mtu: 1456 },
  ]
  const V4 = { source: '10.0.0.1', destination: '10.0.0.2' }
  const V6 = { source: 'fd00::1', destination: 'fd00::2' }

  it('keeps the rules', () => {
    for (const { run } of moduleCompliance(() => tunnel, tunnelRules)) run()
  })

  it.each(ENDS)(
    'carries a super-packet from $local in parts that fill the link',
    ({ local, remote, mtu }) => {
      const near = rigOf(tunnel, { local, remote })
      const far = rigOf(tunnel, { local: remote, remote: local })
      near.bottom.send(makeLinkInfo(near.test.arena, { mtu: 1500, capabilities: 0, up: true })!)
      expect(readLinkInfo(near.top.got[0]!)!.mtu).toBe(mtu)
      const payload = 'x'.repeat(mtu - 60)
      const parts = near.down({ ...V6, tcp: {}, payload: payload + payload, gsoSize: payload.length })
      expect(parts.map(part => part.length)).toEqual([1500, 1500])
      expect(parts.flatMap(far.up)).toEqual(
        [0, payload.length].map(sequence => buildPacket({ ...V6, tcp: { sequence }, payload })),
      )
      expect(far.up({ source: local, destination: remote, protocol: IPPROTO_GRE, payload: 3 })).toEqual([])
      expect(far.counters()).toMatchObject({ 'gre-header': 1 })
    },
  )

  it('is GRE to tshark, with right checksums inside', ({ skip }) => {
    skip(findProgram(['tshark']) === null, 'no tshark')
    const packets = ENDS.flatMap(({ local, remote }) =>
      [V4, V6].flatMap(ends =>
        rigOf(tunnel, { local, remote }).down({ ...ends, tcp: {}, checksum: 'unfinished' }),
      ),
    )
    const folder = mkdtempSync(join(tmpdir(), 'putnext-gre-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, 'gre.pcap'), pcap(packets))
    const line = '-n -r gre.pcap -o ip.check_checksum:TRUE -o tcp.check_checksum:TRUE -T fields'
    const fields = ['frame.protocols', 'ip.checksum.status', 'tcp.checksum.status'].map(name => `-e${name}`)
    const shown = execFileSync('tshark', [...line.split(' '), ...fields], { cwd: folder, stdio: 'pipe' })
    // Status 1 is "good".
    expect(String(shown).trim().split('\n')).toEqual([
      'raw:ip:gre:ip:tcp\t1,1\t1',
      'raw:ip:gre:ipv6:tcp\t1\t1',
      'raw:ipv6:gre:ip:tcp\t1\t1',
      'raw:ipv6:gre:ipv6:tcp\t\t1',
    ])
  })
})

it('gate admits listed addresses, resets others, and stops the link if its file is gone', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-gate-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'allowed')
  writeFileSync(file, '10.0.0.1\n')
  const { up, top, bottom, counters, test } = rigOf(gate, { file })
  const syn = (source: string) => ({ source, destination: '10.0.0.2', tcp: { flags: SYN } })
  expect([up(syn('10.0.0.1')), up(syn('10.0.0.3'))]).toEqual([[], []])
  await until(() => counters()['holding'] === 0, 'both verdicts')
  expect([top.got.map(flat), bottom.got.length]).toEqual([[buildPacket(syn('10.0.0.1'))], 1])
  rmSync(file)
  up(syn('10.0.0.1'))
  await until(() => test.runtime.failures.list().length > 0, 'the fault')
  expect(up({ source: '10.0.0.1', destination: '10.0.0.2', udp: {} })).toEqual([])
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { VERSION } from '../../node/base/version.ts'
import { chooseAddresses } from './addresses.ts'
import type { AgentGreeting } from './agent.ts'
import { checkClocks } from './clocks.ts'
import { PROTOCOL_VERSION } from './messages.ts'
import { checkVersions, silenceError } from './remote-agent.ts'
import { delayWarnings } from './round-trips.ts'
import { checkDigests, hashFiles } from './same-files.ts'

describe("the machines' addresses", () => {
  const LOCAL = '127.0.0.1/8 ::1/128 fe80::1/64'
  const chosen = (
    machines: string[],
    networks: string[] = [],
    logins: string[] = [],
    names = logins,
  ): string =>
    chooseAddresses(
      machines.map((own, at) => ({
        name: names[at] ?? `m${at + 1}`,
        loginAddress: logins[at],
        cidrs: `${LOCAL} ${own}`.trim().split(' '),
      })),
      networks,
    ).join(' ')
  const DUAL = ['2001:db8::1/64 192.0.2.1/24 198.51.100.1/24', '2001:db8::2/64 192.0.2.2/24 198.51.100.2/24']

  it('are of IPv4 and of the first interface, if several networks join the machines', () => {
    expect(chosen(DUAL)).toBe('192.0.2.1 192.0.2.2')
  })

  it('are in the subnet that the machines share', () => {
    expect(chosen(['10.8.0.6/24 192.0.2.1/24', '10.9.0.1/24 192.0.2.2/24'])).toBe('192.0.2.1 192.0.2.2')
  })

  it("are not those of a bridge that every machine has, even if a router is between the machines' subnets", () => {
    const [a, b] = ['172.17.0.1/16 192.0.2.1/24', '172.17.0.1/16 198.51.100.1/24']
    expect(chosen([a, b])).toBe('192.0.2.1 198.51.100.1')
    expect(chosen([a, a, b])).toBe('192.0.2.1 192.0.2.1 198.51.100.1')
  })

  it('are those by which the user has named the machines, even if another subnet joins them', () => {
    const routed = ['192.0.2.1/24 10.1.0.1/24', '192.0.2.2/24 10.2.0.1/24']
    expect(chosen(routed, [], ['10.1.0.1', '10.2.0.1'], ['me@10.1.0.1', '10.2.0.1'])).toBe(
      '10.1.0.1 10.2.0.1',
    )
    expect(chosen(routed, ['192.0.2.0/24'], ['10.1.0.1', '10.2.0.1'])).toBe('192.0.2.1 192.0.2.2')
  })

  it('are in the subnet of the logins among equal ones, also for a machine that was reached by its loopback', () => {
    expect(chosen(DUAL, [], ['198.51.100.1', '198.51.100.2'], [])).toBe('198.51.100.1 198.51.100.2')
    expect(chosen(DUAL, [], ['127.0.0.1', '198.51.100.2'])).toBe('198.51.100.1 198.51.100.2')
  })

  it('are the outer ones of machines behind NAT, unless all machines may share a private network', () => {
    const outer = ['203.0.113.1', '203.0.113.2']
    const docker = '172.17.0.1/16'
    expect(chosen([`${docker} 203.0.113.1/24`, `${docker} 10.0.0.2/24`], [], outer)).toBe(outer.join(' '))
    expect(chosen(['203.0.113.1/32 10.0.0.1/24', '10.0.0.2/24'], [], outer)).toBe('10.0.0.1 10.0.0.2')
    expect(chosen(['10.1.0.1/24', '10.2.0.1/24'], [], outer)).toBe('10.1.0.1 10.2.0.1')
    expect(chosen(['10.1.0.1/24', '10.2.0.1/24'], outer, outer)).toBe(outer.join(' '))
  })

  it('follow --network, which takes networks and addresses', () => {
    expect(chosen(DUAL, ['198.51.100.0/24'])).toBe('198.51.100.1 198.51.100.2')
    expect(chosen(DUAL, ['2001:db8::1', '2001:db8::2'])).toBe('2001:db8::1 2001:db8::2')
    expect(() => chosen(DUAL, ['203.0.113.0/24'])).toThrow('m1 has no address in 203.0.113.0/24')
    expect(() => chosen(DUAL, ['eth0'])).toThrow('--network cannot be "eth0"')
    expect(() => chosen([DUAL[0]!, ''])).toThrow('m2 has no address that other machines can reach')
  })
})

describe("a machine's versions", () => {
  const same = { protocol: PROTOCOL_VERSION, putnext: VERSION, node: process.versions.node } as AgentGreeting

  it.each([{ putnext: '0.0.1' }, { protocol: 0 }, { node: '18.0.0' }])('must not differ in %o', other => {
    expect(() => checkVersions('m2', { ...same, ...other })).toThrow(
      /the machine m2 has .*, but this one has/,
    )
  })

  it("may differ in Node's minor version", () => {
    expect(() => checkVersions('m2', { ...same, node: `${same.node.split('.')[0]}.99.0` })).not.toThrow()
  })
})

describe("the machines' clocks", () => {
  const check = (...leads: [number, number][]): void =>
    checkClocks(
      leads.map(([least, most], at) => ({
        name: `m${at + 1}`,
        minMs: least * 1_000,
        maxMs: most * 1_000,
      })),
    )

  it('must agree with this one and with each other', () => {
    expect(() => check([0, 0], [-181, -180])).toThrow('the clock of m2 is 180 s behind')
    expect(() => check([70, 70])).toThrow('this machine is 70 s behind that of m1')
    expect(() => check([-40, -40], [40, 40])).toThrow('m1 is 80 s behind that of m2')
  })

  it('do not differ because of a slow answer', () => {
    expect(() => check([-100, 1], [-1, 100])).not.toThrow()
  })
})

it('does not blame one machine for the silence of several', () => {
  expect(silenceError(['m2'], 10_000).message).toBe('the machine m2 was silent for 10 s')
  expect(silenceError(['m1', 'm2'], 10_000).message).toMatch(/m1, m2 were silent.* network of this machine/)
})

describe('the warning about short delays', () => {
  const lab = parseLab(
    'lab.yaml',
    `version: 1
name: l
nodes: {a: {}, b: {}, c: {}, d: {}}
links:
  - {endpoints: [a, b], impair: {delay: 1ms}}
  - {endpoints: [a, c], impair: {delay: 1ms}}
  - {endpoints: [b, c], impair: {delay: 20ms}}
  - {endpoints: [b, d]}
`,
  )
  const warnings = (roundTripMs: number): string[] =>
    delayWarnings({ ...lab, machines: { names: ['x', 'y'], here: null } }, [
      { machines: [0, 1], roundTripMs },
    ])

  it('names the links between the two machines that ask for less than their round trip', () => {
    expect(warnings(1.9)).toEqual([])
    expect(warnings(2.1)).toEqual([expect.stringMatching(/x and y is 2.10 ms, .* less: a--c \(2 ms\);/)])
  })
})

describe("a machine's code", () => {
  it('must have the same files in a folder of chunks, and the same bytes in a module', () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-code-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const module = join(folder, 'own.mjs')
    writeFileSync(module, 'one')
    const digests = hashFiles([folder, module])
    checkDigests(digests)
    writeFileSync(module, 'two')
    expect(() => checkDigests(digests)).toThrow(`${module} differs`)
    writeFileSync(join(folder, 'relay-1234.js'), '')
    expect(() => checkDigests(digests)).toThrow(`${folder} differs`)
    expect(() => checkDigests({ [`${module}.gone`]: digests[module]! })).toThrow('cannot be read')
  })
})

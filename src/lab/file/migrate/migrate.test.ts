import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab } from '../../../entry/lab.ts'
import { nodeOf } from '../../topology/topology.ts'
import type { LabFileOptions } from '../lab-file.ts'
import { namespaceConfigOf } from '../namespace-wiring.ts'

/** `a` has one link, `r` has two, and `z` has none. */
function read(nodes: object, top: object = {}, options: LabFileOptions = {}) {
  const output: string[] = []
  const file = {
    version: 1,
    name: 'old',
    nodes: { a: {}, r: {}, h: { kind: 'linux' }, z: {}, ...nodes },
    links: ['a -- r', 'r -- h'],
    ...top,
  }
  const lab = parseLab('f', JSON.stringify(file), { warn: text => output.push(text), ...options })
  return { lab, said: output.join('\n'), node: (name: string) => nodeOf(lab, name) }
}

const chain = (rule: string, before = ''): string =>
  `${before}table inet t {\n chain c {\n  type filter hook input priority 0\n  ${rule}\n }\n}`

describe('tun0 in rules', () => {
  it.each([
    ['a', 'iifname "tun0" drop', 'iifname "eth0" drop'],
    ['a', 'iif tun0 drop', 'iif "eth0" drop'],
    ['a', 'iifname "tun*" drop', 'iifname "eth0" drop'],
    ['a', 'iifname vmap { "tun0" : drop }', 'iifname vmap { "eth0" : drop }'],
    ['a', 'iifname { "tun0", "eth0" } drop', 'iifname { "eth0", "eth0" } drop'],
    ['r', 'iifname "tun0" drop', 'iifname { "eth0", "eth1" } drop'],
    ['r', 'meta iif != tun0 drop', 'meta iif != { "eth0", "eth1" } drop'],
    ['r', 'iifname { "lo", "tun0" } drop', 'iifname { "lo", "eth0", "eth1" } drop'],
  ])('on %s, %s is read as %s', (name, rule, today) => {
    for (const mode of ['netns', 'sim']) {
      const { node, said } = read({ [name]: { filter: chain(rule) } }, {}, { mode })
      expect(node(name).filter).toEqual({ rules: chain(today) })
      expect(said).toMatch(new RegExp(`^f:1:\\d+: nodes.${name}.filter: "tun0" is read as .*: write that`))
    }
  })

  it('is read in a variable, in a file of rules, and in the module filter', () => {
    const directory = mkdtempSync(join(tmpdir(), 'migrate-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const rules = (link: string): string => chain('iifname $wan drop', `define wan = ${link}\n`)
    writeFileSync(join(directory, 'r.nft'), rules('tun0'))
    const modules = [{ filter: { rules: chain('iif tun0 drop') } }]
    const { node } = read(
      { r: { filter: { file: 'r.nft', connections: 99 } }, a: { modules } },
      {},
      { directory },
    )
    expect(node('r').filter).toEqual({ rules: rules('{ "eth0", "eth1" }'), connections: 99 })
    expect(node('a').modules).toEqual([{ filter: { rules: chain('iif "eth0" drop') } }])
  })

  it("means each wire of a segment in one process, and a stack's uplink too", () => {
    const nodes = { a: { filter: chain('iif tun0 drop') } }
    const links = [{ segment: 's', members: ['a', 'r', 'z'] }]
    expect(read(nodes, { links, mode: 'sim' }).node('a').filter?.rules).toContain('{ "eth0.0", "eth0.1" }')
    expect(read(nodes, { uplink: 'a' }).node('a').filter?.rules).toContain('{ "eth0", "uplink1" }')
  })

  it.each(['iifname vmap { "tun0" : drop }', 'iifname . tcp dport { "tun0" . 7 } drop'])(
    'is refused on several links in %s',
    rule => {
      expect(() => read({ r: { filter: chain(rule) } })).toThrow(
        `nodes.r.filter: a lab's node has no tun0: write the rule or element that names it once for each of "eth0", "eth1"`,
      )
    },
  )

  it("on a node without links is self for the module, and refused in the node's filter", () => {
    const rules = chain('iif tun0 drop')
    const { node } = read({ z: { modules: [{ filter: { rules } }] } })
    expect(node('z').modules).toEqual([{ filter: { rules: chain('iif "self" drop') } }])
    expect(() => read({ z: { filter: rules } })).toThrow('Write "lo" in its place')
  })

  it('stays where it is no link', () => {
    const filter = chain('iifname "e*" log prefix "tun0" comment "tun0" # tun0 had 10.77.1.1')
    const { node, said } = read({ a: { filter } })
    expect([node('a').filter?.rules, said]).toEqual([filter, ''])
  })
})

describe('tun0 in options', () => {
  const own = (options: object) => ({ modules: [{ mine: options }] })
  const top = { modules: [import.meta.filename] }

  it('is the only link, or all links in a list', () => {
    const { node } = read(
      {
        a: own({ link: 'tun0', to: 'fe80::1%tun0', cost: { tun0: 1 }, file: 'tun0' }),
        r: own({ links: ['tun0'] }),
      },
      top,
    )
    expect(node('a').modules).toEqual([
      { mine: { link: 'eth0', to: 'fe80::1%eth0', cost: { eth0: 1 }, file: 'tun0' } },
    ])
    expect(node('r').modules).toEqual([{ mine: { links: ['eth0', 'eth1'] } }])
  })

  it('is refused where one of several links must be chosen', () => {
    expect(() => read({ r: own({ link: 'tun0' }) }, top)).toThrow('write one of eth0, eth1 in its place')
    expect(() => read({}, { ...top, autopush: { udp: [{ mine: { link: 'tun0' } }] } })).toThrow(
      'write eth0 for',
    )
    expect(() => read({ a: { routes: [{ to: 'default', link: 'tun0' }] } })).toThrow(
      'a has no link tun0; it has a--r',
    )
  })

  it('stays on a kernel host, which may make such a device', () => {
    const { node, said } = read({ h: { kind: 'linux', env: { DEVICE: 'tun0' } } })
    expect([node('h').host?.env, said]).toEqual([{ DEVICE: 'tun0' }, ''])
  })
})

describe("a stack's kernel", () => {
  it('loses its key, with one notice that fails no run', () => {
    const { lab, said } = read({}, { defaults: { node: { kernel: [] } } })
    expect(lab).toEqual(read({}).lab)
    expect(said).toMatch(/^f:1:\d+: defaults.node.kernel: is left out, .*: remove it$/)
  })

  it('has the name of its node', () => {
    const exec = ['curl http://a.kernel:80/ -o /tmp/a.kernel', 'ping h.kernel a.kernel.org']
    const { node, said } = read({ h: { kind: 'linux', exec, ready: 'nc -z r.kernel 80' } })
    expect(node('h').exec).toEqual(['curl http://a:80/ -o /tmp/a.kernel', exec[1]])
    expect(node('h').host?.ready).toBe('nc -z r 80')
    expect(said).toContain('nodes.h.exec[0]: a.kernel is read as a')
    expect(read({ h: { kind: 'linux', exec } }, { name: 'kernel' }).node('h').exec).toEqual(exec)
  })

  it("has its node's address as a name server", () => {
    expect(read({ a: { dns: { servers: ['10.77.2.1'] } } }).node('a').dns?.servers).toEqual(['10.77.2.2'])
  })

  it.each([
    [{ r: { filter: chain('ip saddr 10.77.1.1 accept') } }, '10.77.1.1', '10.77.1.2'],
    [{ r: { filter: chain('ip6 saddr fd77:1:0::1/128 accept') } }, 'fd77:1:0::1', 'fd77:1::2'],
    [{ h: { kind: 'linux', exec: ['curl http://10.77.1.1:80/'] } }, '10.77.1.1', '10.77.1.2'],
    [
      { a: { addresses: ['10.9.0.1/24'] }, h: { kind: 'linux', env: { TO: '10.9.0.2' } } },
      '10.9.0.2',
      '10.9.0.1',
    ],
    [
      { a: { kernel: ['10.77.1.9/24'] }, h: { kind: 'linux', ready: 'ping 10.77.1.9' } },
      '10.77.1.9',
      '10.77.1.2',
    ],
  ])('is refused by its address in %j', (nodes, former, own) => {
    expect(() => read(nodes)).toThrow(
      `no node has ${former}: the programs of a share the address of its stack. Write ${own} in its place`,
    )
    for (const top of [{ mode: 'sim' }, { ethernet: true }]) expect(() => read(nodes, top)).not.toThrow()
  })

  it('is not meant by a subnet, or by a longer address', () => {
    expect(
      read({ h: { kind: 'linux', exec: ['echo 10.77.1.1/24 10.77.1.10 110.77.1.1 10.77.3.1'] } }).said,
    ).toBe('')
  })
})

describe('autopush for links', () => {
  const SETTING = { sockets: { control: 'control', ipc: 'ipc' }, fabric: '/fabric' }
  function plumbing(name: string, nodes: object, top: object) {
    const { lab, node } = read(nodes, top)
    const { links = [], autopush } = namespaceConfigOf(FEATURES, lab, node(name), SETTING)
    return { autopush, ...Object.fromEntries(links.map(link => [link.name, link.modules])) }
  }

  it.each(['tun', 'tap'])("under %s sees the IP packets of each link, below the node's modules", key => {
    const top = { autopush: { [key]: ['null', 'capture'], tcp: ['null'] } }
    const modules = ['integrity', 'capture', 'null']
    const autopush = { tcp: ['null'] }
    const nodes = { r: { modules: ['integrity'] }, a: { autopush: { tap: [] } } }
    expect(plumbing('r', nodes, top)).toEqual({ autopush, self: [], eth0: modules, eth1: modules })
    expect(plumbing('a', nodes, top)).toEqual({ autopush, self: [], eth0: [] })
    expect(plumbing('z', nodes, top)).toEqual({ autopush, self: ['capture', 'null'] })
  })

  it('under ethernet sees the frames of an Ethernet lab, where tun stays without effect', () => {
    const top = { ethernet: true, autopush: { ethernet: ['null'], tun: ['capture'] } }
    expect(plumbing('a', {}, top)).toEqual({ autopush: { tap: ['null'] }, self: [], eth0: [] })
  })

  it('is refused with two different lists', () => {
    expect(() => read({}, { autopush: { tun: ['null'], tap: [] } })).toThrow(
      'both mean the links: remove one',
    )
  })
})

it("a node's mtu is refused if it is below that of a link", () => {
  expect(() => read({ r: { mtu: 1_400 } })).toThrow(
    'nodes.r.mtu: does not limit the packets of the stack: remove it, and write "mtu: 1400" on the links a--r, r--h',
  )
  const { node, said } = read({ a: { mtu: 1_500 }, r: { mtu: 9_000 }, z: { mtu: 1_400 } })
  expect([node('r').mtu, node('z').mtu, said]).toEqual([9_000, 1_400, ''])
})

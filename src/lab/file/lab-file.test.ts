// @module-tag long
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { parseLab, readLab } from '../../entry/lab.ts'
import { ConfigError } from '../../node/config/yaml-reader.ts'
import type { Topology } from '../topology/topology.ts'

const EXAMPLES = fileURLToPath(new URL('../../../docs/examples/labs/', import.meta.url))

/** The lines of complaint about a file. */
function complaints(text: string): string[] {
  try {
    parseLab('lab.yaml', text)
  } catch (error) {
    expect(error).toBeInstanceOf(ConfigError)
    return (error as Error).message.split('\n')
  }
  throw new Error('nothing was wrong with it')
}

const HEAD = 'version: 1\nname: x\n'

describe('lab/lab-file: paths', () => {
  it('the directory of a file server is relative to the lab file', () => {
    const text = 'version: 1\nname: l\nnodes: {a: {services: {files: {directory: www, port: 8080}}}}\n'
    const lab = parseLab('l.yaml', text, { directory: '/srv/labs' })
    expect(lab.nodes[0]!.services).toEqual({ files: { directory: '/srv/labs/www', port: 8_080 } })
  })
})

describe("lab/lab-file: modules of one's own", () => {
  let directory: string
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-lab-'))
    for (const name of ['mine.mjs', 'node_modules/hop/hop.mjs', 'node_modules/@me/jump/index.js']) {
      mkdirSync(dirname(join(directory, name)), { recursive: true })
      writeFileSync(join(directory, name), '')
    }
    writeFileSync(
      join(directory, 'node_modules/hop/package.json'),
      '{"exports": {".": {"import": "./hop.mjs"}}}',
    )
    writeFileSync(join(directory, 'node_modules/@me/jump/package.json'), '{}')
  })
  afterEach(() => rmSync(directory, { recursive: true }))

  const parse = (text: string) => parseLab('lab.yaml', `${HEAD}${text}`, { directory })

  it('files and packages get whole paths, so that a node finds them whenever it starts', () => {
    const text = `modules: [./mine.mjs, hop]
autopush: {tcp: [mine], udp: [mine]}
nodes:
  a: {modules: [{'@me/jump': {far: true}}, impair, mine], autopush: {tcp: [hop]}}
  b:
  c: {kind: linux}`
    const [a, b, c] = parse(text).nodes
    const hop = join(directory, 'node_modules/hop/hop.mjs')
    const load = [join(directory, 'mine.mjs'), hop]
    const jump = join(directory, 'node_modules/@me/jump/index.js')
    expect(a).toMatchObject({
      load,
      modules: [{ [jump]: { far: true } }, 'impair', 'mine'],
      autopush: { tcp: [hop], udp: ['mine'] },
    })
    expect(b).toMatchObject({ load, modules: [], autopush: { tcp: ['mine'], udp: ['mine'] } })
    expect(c).not.toHaveProperty('load')
  })

  it('also on links, where they may be told apart by "ether"', () => {
    const text = `ethernet: true
nodes: {a: {modules: [impair, ether, hop]}, b: }
links: [{endpoints: [a, b], modules: [hop, ether, {./mine.mjs: {far: true}}]}]`
    const { nodes, links } = parse(text)
    const hop = join(directory, 'node_modules/hop/hop.mjs')
    expect(nodes[0]!.modules).toEqual(['impair', 'ether', hop])
    expect(links[0]!.modules).toEqual([hop, 'ether', { [join(directory, 'mine.mjs')]: { far: true } }])
  })

  it.each([
    [
      'modules: [./yours.mjs]\nnodes: {a: }',
      /^lab\.yaml:3:11: modules\[0\]: there is no module file .*yours\.mjs/,
    ],
    ['modules: [skip]\nnodes: {a: }', /no package "skip" is installed; install it there: npm install skip/],
    ['nodes: {a: {modules: [./yours.mjs]}}', /^lab\.yaml:3:\d+: nodes\.a\.modules: there is no module file/],
    [
      'nodes: {a: , b: }\nethernet: true\nlinks: [{endpoints: [a, b], modules: [skip]}]',
      /^lab\.yaml:5:\d+: links\[0\]\.modules\[0\]: no module named "skip"/,
    ],
    ['autopush: {tcp: [skip]}\nnodes: {a: }', /^lab\.yaml:3:\d+: autopush\.tcp: no module named "skip"/],
    ['autopush: {tpc: [impair]}\nnodes: {a: }', /^lab\.yaml:3:\d+: autopush\.tpc/],
    ['nodes: {a: {kind: linux, autopush: {tcp: [impair]}}}', /autopush is for nodes of kind stack/],
  ])('%s', (text, message) => {
    expect(() => parse(text)).toThrow(message)
  })
})

describe('lab/lab-file: what is read', () => {
  it('inetd.yaml is one node with the addresses that its name promises', () => {
    const { name, mode, nodes, links } = readLab(`${EXAMPLES}inetd.yaml`)
    expect({ name, mode, links }).toEqual({ name: 'inetd', mode: 'netns', links: [] })
    expect(nodes).toMatchObject([
      {
        name: 'n1',
        kind: 'stack',
        addresses: ['10.77.1.2/24', 'fd77:1::2/64'],
        mtu: 1_500,
        offload: true,
        services: { echo: true, discard: true, chargen: true },
      },
    ])
  })

  it('pair.yaml is two stacks and a kernel host, in both families', () => {
    const { nodes, links } = readLab(`${EXAMPLES}pair.yaml`)
    expect(nodes.map(node => [node.name, node.kind, ...node.addresses])).toEqual([
      ['n1', 'stack', '10.77.1.2/24', 'fd77:1::2/64'],
      ['n2', 'stack', '10.77.2.2/24', 'fd77:2::2/64'],
      ['host', 'linux', '10.77.3.2/24', 'fd77:3::2/64'],
    ])
    expect(links.map(link => link.name)).toEqual(['n1--n2', 'n2--host'])
  })

  it('fills in addresses and interfaces', () => {
    const { nodes, links } = parseLab(
      'f',
      `${HEAD}nodes: {a: , b: }\nlinks: [a -- b, {endpoints: [a:up, b]}]`,
    )
    expect(nodes[1]).toMatchObject({
      addresses: ['10.77.2.2/24', 'fd77:2::2/64'],
    })
    expect(links.map(link => [link.name, ...link.ends.map(end => `${end.node}:${end.interface}`)])).toEqual([
      ['a--b', 'a:eth0', 'b:eth0'],
      ['a--b-2', 'a:up', 'b:eth1'],
    ])
    expect(links[1]!.ends[1]!.addresses).toEqual(['10.76.0.6/30', 'fd76:2::2/64'])
  })

  it('takes anchors, merge keys and x- keys', () => {
    const text = `${HEAD}x-node: &node {mtu: 9000, x-why: jumbo}\nnodes:\n  a: *node\n  b: {<<: *node, offload: false}\n`
    const { nodes } = parseLab('f', text)
    expect(nodes.map(node => [node.mtu, node.offload])).toEqual([
      [9_000, true],
      [9_000, false],
    ])
  })

  it('ipc: of a node, or of all stacks by default', () => {
    const text = `${HEAD}defaults: {node: {ipc: true}}\nnodes: {a: , b: {ipc: false}, c: {kind: linux}}`
    expect(parseLab('f', text).nodes.map(node => node.ipc)).toEqual([true, false, false])
  })

  it('keeps impairments of links and segments, by default those of defaults', () => {
    const text = `${HEAD}defaults: {link: {impair: {delay: 1ms}}}
nodes: {a: , b: , c: }
links:
  - a -- b
  - {segment: lan, members: [a, b, c], impair: {loss: 1%}}`
    const { links } = parseLab('f', text)
    expect(links.map(link => [link.kind, link.impair])).toEqual([
      ['pair', { delay: '1ms' }],
      ['segment', { loss: '1%' }],
    ])
    expect(links[1]!.ends.map(end => end.addresses[0])).toEqual([
      '10.78.1.1/24',
      '10.78.1.2/24',
      '10.78.1.3/24',
    ])
  })
})

describe('lab/lab-file: links in short', () => {
  it.each([
    ['a -- b', ['a', 'b']],
    ['a--b', ['a', 'b']],
    ['a:up--b', ['a', 'b']],
    ['p--q--b', ['p--q', 'b']],
    ['b--p--q', ['b', 'p--q']],
  ])('%s', (link, ends) => {
    const { links } = parseLab('lab.yaml', `${HEAD}nodes: {a: , b: , p--q: }\nlinks:\n  - ${link}\n`)
    expect(links[0]!.ends.map(end => end.node)).toEqual(ends)
  })
})

describe('lab/lab-file: what is refused, with line and column', () => {
  it('unknown keys, with a guess', () => {
    expect(complaints(`${HEAD}nodes:\n  a: {mtuu: 1500}\n`)).toEqual([
      'lab.yaml:4:7: nodes.a.mtuu: unknown key "mtuu"; did you mean "mtu"?',
    ])
    expect(
      complaints(`${HEAD}nodes: {a: , b: }\nlinks:\n  - endpoints: [a, b]\n    impair: {dely: 1ms}\n`),
    ).toEqual(['lab.yaml:6:14: links[0].impair.dely: unknown key "dely"; did you mean "delay"?'])
  })

  it('what a link and a segment both know is listed once', () => {
    expect(complaints(`${HEAD}nodes: {a: , b: }\nlinks: [{endpoints: [a, b], addresses: []}]\n`)).toEqual([
      'lab.yaml:4:29: links[0].addresses: unknown key "addresses"; known: endpoints, name, driver, lower, cost, mtu, impair, modules, from, at, segment, members',
    ])
  })

  it('a key of a segment in a link', () => {
    expect(complaints(`${HEAD}nodes: {a: , b: }\nlinks: [{endpoints: [a, b], segment: lan}]\n`)).toEqual([
      'lab.yaml:4:29: links[0].segment: the key segment does not go with the other keys here: leave out one of them',
    ])
  })

  it('text that is no YAML, and keys given twice', () => {
    expect(complaints('version: 1\nname: [x\n')[0]).toMatch(/^lab\.yaml:\d+:\d+: /)
    expect(complaints(`${HEAD}name: y\nnodes: {a: }`)[0]).toMatch(/^lab\.yaml:3:1: .*unique/)
  })

  it('everything at once, not one mistake at a time', () => {
    expect(complaints('version: 2\nname: X\nnodes: {a: {mtu: 5}}')).toHaveLength(3)
  })

  it.each([
    [
      'links that are no links',
      'nodes: {a: , b: }\nlinks: [a-b]',
      ':4:9: links[0]: a link is written "n1 -- n2"',
    ],
    ['links to nobody', 'nodes: {a: , b: }\nlinks: [a -- c]', '"c" is not a node of this lab (nodes: a, b)'],
    [
      'an interface that cannot be (the node is there)',
      'nodes: {a: , b: }\nlinks: [{endpoints: ["a:ethernet-1/1/1", b]}]',
      'links[0]: a cannot have an interface called "ethernet-1/1/1": an interface has 1 to 15 lower-case letters',
    ],
    ['the link to the programs', 'nodes: {a: , b: }\nlinks: ["a:self -- b"]', 'self of a is taken'],
    ['an interface that the kernel keeps', 'nodes: {a: , b: }\nlinks: ["a:all -- b"]', 'all of a is taken'],
    [
      'a bridge that the kernel has',
      'nodes: {a: , b: }\nlinks: [{segment: lo, members: [a, b]}]',
      'called lo',
    ],
    [
      'modules that nobody has',
      'nodes: {a: {modules: [inpair]}}',
      'nodes.a.modules: no module named "inpair"; did you mean "impair"?',
    ],
    [
      'modules with options that are none',
      'nodes: {a: {modules: [{impair: {delay: soon}}]}}',
      'nodes.a.modules: [0]: impair: delay: "soon" is not a time',
    ],
    [
      'a switch that leads out',
      'ethernet: true\nuplink: s\nnodes: {a: , s: {kind: switch}}\nlinks: [a -- s]',
      's is a switch, and has no address for an uplink',
    ],
    [
      'programs on a switch',
      'ethernet: true\nnodes: {a: , s: {kind: switch}}\nlinks: [a -- s]\nevents: [{at 1s: ping a s}]',
      'ping: s is a switch, and no program runs there',
    ],
    ['links to oneself', 'nodes: {a: }\nlinks: [a -- a]', 'joins different nodes'],
    [
      'interfaces used twice',
      'nodes: {a: , b: }\nlinks: [a:e -- b, a:e -- b]',
      'the interface e of a is taken',
    ],
    ['waiting for nobody', 'nodes: {a: {depends_on: {b: healthy}}}', 'there is no node b'],
    [
      'waiting in a circle',
      'nodes: {a: {depends_on: {b: healthy}}, b: {depends_on: {a: started}}}',
      'nodes wait for each other: a -> b -> a',
    ],
    [
      'two nodes in one subnet',
      'nodes: {a: {addresses: [10.0.0.2/24]}, b: {addresses: [10.0.0.3/24]}}',
      'is inside 10.0.0.0/24 of a: each node has a separate subnet',
    ],
    [
      'an address of two nodes',
      'nodes: {a: {addresses: [10.0.0.2/24]}, b: {addresses: [10.0.0.2/24]}}',
      'nodes.b.addresses[0]: a has the address 10.0.0.2 already',
    ],
    [
      'an address of a stack and a kernel host',
      'ethernet: true\nnodes: {a: {addresses: ["fd00::1/64"]}, b: {kind: linux, addresses: ["FD00:0::1/64"]}}\nlinks: [a -- b]',
      'nodes.b.addresses: a has the address fd00::1 already',
    ],
    ['networks for hosts', 'nodes: {a: {addresses: [10.0.0.0/24]}}', 'is a network'],
    [
      'services of a kernel host',
      'nodes: {a: {kind: linux, services: [echo]}}',
      'services are for nodes of kind stack',
    ],
    ['an image of a stack', 'nodes: {a: {image: web}}', 'image is for nodes of kind linux'],
    ['a port of a kernel host', 'nodes: {a: {kind: linux, ipc: true}}', 'ipc is for nodes of kind stack'],
    ['the name of the fabric', 'nodes: {fabric: }', "the lab's own namespace"],
    [
      'services that nobody offers',
      'nodes:\n  a: {services: [ecko]}',
      ':4:18: nodes.a.services.ecko: unknown key "ecko"; did you mean "echo"?',
    ],
    ['ports that are none', 'nodes: {a: {services: {echo: {port: 70000}}}}', 'nodes.a.services.echo.port: '],
    [
      'modules that are several',
      'nodes: {a: {modules: [{x: 1, y: 2}]}}',
      'nodes.a.modules[0]: must be one module',
    ],
    [
      'impairments that are none',
      'nodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {delay: soon}}]',
      'links[0].impair: delay: "soon" is not a time such as 10ms',
    ],
    ['a third end', 'nodes: {a: , b: , c: }\nlinks: [{endpoints: [a, b, c]}]', 'a link has two ends'],
    [
      'a direction of another node',
      'nodes: {a: , b: , c: }\nlinks: [{endpoints: [a, b], from: {c: {}}}]',
      'links[0].from.c: c is not an end of a--b',
    ],
    [
      'a bad value of a direction',
      'nodes: {a: , b: }\nlinks: [{endpoints: [a, b], from: {a: {impair: {delay: soon}}}}]',
      'links[0].from.a.impair',
    ],
    [
      'an unknown module at an end',
      'nodes: {a: , b: }\nlinks: [{endpoints: [a, b], at: {a: {modules: [nul]}}}]',
      'links[0].at.a.modules[0]: no module named',
    ],
    [
      'a module for packets between a kernel and a segment',
      'nodes: {a: {kind: linux}, b: }\nlinks: [{segment: s, members: [a, b], at: {a: {modules: [impair]}}}]',
      'list them after "ether"',
    ],
  ])('%s', (_, text, message) => {
    expect(complaints(HEAD + text).join('\n')).toContain(message)
  })

  const star = (count: number, links: (names: string[]) => string): string => {
    const names = Array.from({ length: count }, (_, i) => `n${i}`)
    return `${HEAD}nodes: {${names.map(name => `${name}: `).join(', ')}}\nlinks: [${links(names)}]`
  }

  it('more links than a node in one process takes; in namespaces they are well', () => {
    const links = (names: string[]): string => `n0 -- n1..${names.length - 1}`
    const text = star(511, links).replace('n0: ', 'n0: {kind: linux}')
    expect(parseLab('lab.yaml', text).links).toHaveLength(510)
    expect(() => parseLab('lab.yaml', text, { mode: 'inproc' })).toThrow(
      /^lab\.yaml:3:\d+: nodes\.n0: n0 has 510 neighbours, and a node in one process can have at most 509/,
    )
    expect(parseLab('lab.yaml', star(510, links), { mode: 'inproc' }).nodes).toHaveLength(510)
  })

  it('more members of segments than a lab in one process takes', () => {
    const links = '{segment: x, members: [n0..199]}, {segment: y, members: [n199..398]}'
    expect(() =>
      parseLab(
        'lab.yaml',
        star(399, () => links),
        { mode: 'inproc' },
      ),
    ).toThrow(/links: 39800 pairs of nodes are neighbours, .* at most 32768/)
  })

  it.each([
    ['5s: heal', 'not a time'],
    ['at 5: heal', 'not a time'],
    ['at 5s: brake a--b', 'there is no event "brake"'],
    ['at 5s: cut a--c', 'there is no link "a--c"'],
    ['at 5s: cut a b', 'cut takes 1 link, written as A--B'],
    ['at 5s: cut a', 'a is a node: name a link such as a--b, or a port such as a:80'],
    ['at 5s: cut a--b:99999', '99999 is not a port'],
    ['at 5s: impair a--b --delay 5ms', 'an event has no flags: write delay=VALUE'],
    ['at 5s: ping a', 'ping takes 2 node'],
    ['at 5s: ping a b each=1s', 'ping takes no "each"'],
    ['at 5s: impair a--b loss=many', 'loss: "many" is not a share'],
    ['at 5s: join a--b for=2s', 'join takes no "for"'],
    ['at 5s: kill a for=ever', 'write "for=2s"'],
    ['at 5s: cut a--b from=c', '"c" is not an end of a--b'],
    ['at 5s: disk a error=10', 'disk: "10" is not a value for "error"'],
  ])('the event %j, in its place', (event, message) => {
    const text = `${HEAD}nodes: {a: , b: }\nlinks: [a -- b]\nevents:\n  - ${event}\n`
    expect(() => parseLab('f', text)).toThrow(message)
    expect(() => parseLab('f', text)).toThrow(/^f:\d+:\d+: events\[0\]/)
  })
})

describe('lab/numbers', () => {
  const lab = (ethernet: boolean, nodes: string, links: string, running: Topology | null = null): Topology =>
    parseLab('f', `version: 1\nname: x\nethernet: ${ethernet}\nnodes: ${nodes}\nlinks: ${links}`, {
      running: () => running,
    })
  const nodeOfName = ({ nodes }: Topology, name: string) => nodes.find(node => node.name === name)
  const linkOfName = ({ links }: Topology, name: string) => links.find(link => link.name === name)

  it('a lab that runs keeps its addresses and interfaces when its file gets more in the middle', () => {
    const before = lab(false, '{ a: , b: , c: }', '[a -- b, b -- c, { segment: lan, members: [a, c] }]')
    const nodes = '{ new: , a: , b: , c: }'
    const links = '[a -- new, a -- b, b -- c, { segment: lan, members: [new, a, c] }]'
    const after = lab(false, nodes, links, before)
    for (const { name } of before.nodes) expect(nodeOfName(after, name)).toEqual(nodeOfName(before, name))
    for (const name of ['a--b', 'b--c']) expect(linkOfName(after, name)).toEqual(linkOfName(before, name))
    expect(linkOfName(after, 'lan')!.ends.slice(1)).toEqual(linkOfName(before, 'lan')!.ends)
    expect(nodeOfName(after, 'new')!.addresses[0]).toBe('10.77.4.2/24')
    expect(linkOfName(after, 'a--new')!.ends.map(end => end.interface)).toEqual(['eth2', 'eth0'])
    // The same file again changes nothing, and one that runs no more gives its numbers back.
    expect(lab(false, nodes, links, after)).toEqual(after)
    expect(lab(false, '{ a: , z: }', '[a -- z]', after).nodes[1]!.addresses[0]).toBe('10.77.2.2/24')
  })

  it('so do nodes behind switches, and beside addresses that the file names', () => {
    const before = lab(
      true,
      '{ s: { kind: switch }, a: , b: { addresses: [10.5.0.1/24] } }',
      '[a -- s, b -- s]',
    )
    const nodes = '{ t: { kind: switch }, s: { kind: switch }, new: , a: , b: { addresses: [10.5.0.1/24] } }'
    const after = lab(true, nodes, '[t -- s, new -- t, a -- s, b -- s]', before)
    for (const name of ['a--s', 'b--s'])
      expect(linkOfName(after, name)!.ends[0]).toEqual(linkOfName(before, name)!.ends[0])
    expect(linkOfName(after, 'new--t')!.ends[0]!.addresses[0]).toBe('10.5.0.3/24')
  })

  it('addresses that the file names count for more', () => {
    const before = lab(false, '{ a: , b: }', '[a -- b]')
    const after = lab(false, '{ a: , b: , c: }', '[{ endpoints: ["a:eth0", c] }, a -- b]', before)
    expect(after.links.map(({ ends }) => ends[0]!.interface)).toEqual(['eth0', 'eth1'])
  })

  it('only a lab in namespaces is like the one that runs', () => {
    const running = (): Topology => lab(false, '{ a: , b: }', '[]')
    const text = 'version: 1\nname: x\nnodes: { new: , a: , b: }\nlinks: []'
    const numbers = ['netns', 'sim'].map(
      mode => parseLab('f', text, { mode, running }).numbers!['nodes']!['a'],
    )
    expect(numbers).toEqual([1, 2])
  })
})

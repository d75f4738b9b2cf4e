import { describe, expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { parseNodeConfig } from '../../entry/node.ts'

/** Lines of a refusal, without the file's name. */
function refusal(read: () => unknown): string[] {
  try {
    read()
  } catch (error) {
    return (error as Error).message.split('\n').map(line => line.replace('f.yaml:', ''))
  }
  return []
}

const ofLab = (...lines: string[]): string[] =>
  refusal(() => parseLab('f.yaml', ['version: 1', 'name: x', ...lines].join('\n')))
const ofNode = (...lines: string[]): string[] =>
  refusal(() => parseNodeConfig(['version: 1', 'name: x', ...lines].join('\n'), 'f.yaml'))

const EMPTY = 'is empty: write its entries below it, indented, or leave it out'

describe('lab and node files: entries that are not indented', () => {
  it('below nodes, and the settings of a node', () => {
    expect(ofLab('nodes:', 'a:', 'b:', 'links:', '- a -- b')).toEqual([
      `3:7: nodes: ${EMPTY}`,
      '4:1: a: "nodes" above it is empty: indent what belongs to it',
    ])
    expect(ofLab('nodes:', '  a:', '  services: [echo]', '  mtu: 9000')).toEqual([
      '5:3: nodes.services: "a" above it is empty: indent what belongs to it',
      '6:3: nodes.mtu: "a" above it is empty: indent what belongs to it',
    ])
  })

  it('below other keys of a lab, and of a node', () => {
    expect(ofLab('defaults:', 'node:', '  mtu: 1400', 'modules:', 'nodes:', '  a:', 'links:')).toEqual([
      `3:10: defaults: ${EMPTY}`,
      '4:1: node: "defaults" above it is empty: indent what belongs to it',
      '6:9: modules: must be a list of files, or {trusted: [KEY], files: [FILE]}, but is empty',
      `9:7: links: ${EMPTY}`,
    ])
    expect(ofNode('services:', '  files:', '  directory: x')).toContain(
      '5:3: services.directory: "files" above it is empty: indent what belongs to it',
    )
  })

  it('a key that does not belong below the empty one is told as unknown', () => {
    expect(ofLab('nodes: {a: }', 'defaults:', 'lonks: []')).toEqual([
      `4:10: defaults: ${EMPTY}`,
      '5:1: lonks: unknown key "lonks"; did you mean "links"?',
    ])
    // An empty node is none that something is missing from.
    expect(ofLab('nodes:', '  a:', '  b: {mtv: 9000}')).toEqual([
      '5:7: nodes.b.mtv: unknown key "mtv"; did you mean "mtu"?',
    ])
  })
})

describe('lab and node files: common typing mistakes get their correction', () => {
  it.each([
    ['mode:sim\nnodes: {a: }', '3:1: a space is missing after the colon: write "mode: sim"'],
    ['nodes: {a: }\nmode:sim', '4:1: a space is missing after the colon: write "mode: sim"'],
    ['nodes: {a: {mtu:1400}}', 'write "mtu: 1400"'],
    ['nodes:\n  a:\n    mtu:1400', 'write "mtu: 1400"'],
    ['nodes: {a: }\nseed = 2', 'write "seed: 2"'],
    ['nodes:\n  a:\n  b\nlinks: []', '5:3: a colon is missing: write "b:"'],
    ['nodes: {a: , b: }\nlinks:\n  - a -- b\n  -b -- a', '6:3: a space is missing after the dash'],
    ['nodes: {a: , b: }\nlinks:\n  a -- b', 'must be a list, not "a -- b"; write [a -- b]'],
    ['nodes:\n  - a\n  - b', '4:3: nodes: must be a mapping, not a list: write each entry as "a:"'],
    ['nodes:\n  a:\n    - mtu: 1400', 'nodes.a: must be a mapping, not a list: write each entry as "mtu:"'],
    ['nodes:\n  a:\n  b:\n    depends_on: [a]', 'write each entry as "a:" and its value'],
    ['nodes:\n  - name: a', 'write each entry as "a:"'],
    ['nodes: {a: {mtu: -5}}', 'must be at least 1280, not -5'],
    ['nodes: {a: {kind: swich}}', 'did you mean "switch"?'],
    ['nodes: {al: , bob: }\nlinks: [al -- bop]', 'did you mean "bob"?'],
    ['nodes: {al: {depends_on: {bop: healthy}}, bob: }', 'did you mean "bob"?'],
    ['nodes: {bob: }\nuplink: bop', 'did you mean "bob"?'],
    ['nodes: {bob: }\nevents:\n  - at 1s: kill bop', 'did you mean "bob"?'],
  ])('%j', (text, correction) => {
    expect(ofLab(text)).toEqual([expect.stringContaining(correction)])
  })

  it('in a node file', () => {
    expect(ofNode('links:', '  - name:eth0', '    driver: tun')).toEqual([
      '4:3: a space is missing after the colon: write "name: eth0"',
    ])
  })
})

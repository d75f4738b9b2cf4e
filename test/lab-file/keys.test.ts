// @module-tag short
/** No key of a lab file is ignored: each has an effect, or is refused. */

import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { declaredNodeKeys, pickPassedKeys } from '../../src/lab/file/feature-settings.ts'
import { KEY_SUPPORT } from '../../src/lab/file/key-support.ts'
import { labHooks } from '../../src/lab/lab-feature.ts'
import { schemaKeys } from './schema-keys.ts'

it('the table and the features have exactly the keys of the schema', () => {
  const { lab, node, link } = schemaKeys()
  const atTop = labHooks(FEATURES).flatMap(({ labKeys }) => Object.keys(labKeys?.keys ?? {}))
  const onNodes = declaredNodeKeys(FEATURES).flatMap(({ keys = {} }) => Object.keys(keys))
  const passedOn = labHooks(FEATURES).flatMap(({ keys }) => Object.keys(pickPassedKeys(FEATURES, keys)))
  expect(new Set([...KEY_SUPPORT.lab.keys(), ...atTop])).toEqual(lab)
  expect(new Set([...KEY_SUPPORT.node.keys(), ...onNodes, ...passedOn])).toEqual(node)
  expect(new Set(KEY_SUPPORT.link.keys())).toEqual(link)
})

function refusals(text: string, mode: string): string[] {
  const { ignored = [] } = parseLab('f', `version: 1\nname: x\n${text}`, { mode })
  return ignored.filter(one => !one.onlyInPlay).map(one => `${one.position}: ${one.place}: ${one.text}`)
}

it.each([
  ['uplink: a\nnodes: {a: }', 'inproc sim'],
  ['nodes: {a: {ports: ["8080:80"]}}', 'sim'],
  ['nodes: {a: {ipc: true}}', 'sim'],
  ['shareProcesses: 2\nnodes: {a: }', 'inproc sim'],
  ['shareModules: true\nnodes: {a: }', 'netns inproc sim'],
  ['nodes: {a: {ownProcess: true}}', 'inproc sim'],
  ['nodes: {a: {machine: 2}}', 'netns inproc sim'],
  ['nodes: {a: {processors: 2}}', 'inproc sim'],
  ['nodes: {a: {joinDatagrams: true}}', 'inproc sim'],
  ['ethernet: true\nnodes: {a: {joinDatagrams: true}}', 'inproc sim'],
  ['nodes: {a: {kind: linux, env: {A: b}}}', 'inproc sim'],
  ['nodes: {a: {kind: linux, mtu: 1400}}', 'netns inproc sim'],
  ['nodes: {a: {kind: linux, centre: false}}', 'netns inproc sim'],
  ['trust: true\nnodes: {a: {kind: linux, trust: false}}', ''],
  ['nodes: {a: {autopush: {tap: [impair]}}}', 'inproc sim'],
  ['nodes: {a: {autopush: {tun: [impair]}}}', 'inproc sim'],
  ['ethernet: true\nnodes: {a: {autopush: {tun: [impair]}}}', 'netns inproc sim'],
  ['nodes: {a: {autopush: {wire: [impair]}}}', 'netns'],
  ['ethernet: true\nnodes: {a: {congestion: reno}}', ''],
  ['nodes: {a: {kind: linux, congestion: reno}}', 'inproc sim'],
  ['ethernet: true\ndefaults: {node: {congestion: reno}}\nnodes: {a: , b: {kind: linux}}', ''],
])('%j loads, and cannot start in the modes: %s', (text, modes) => {
  expect(['netns', 'inproc', 'sim'].filter(mode => refusals(text, mode).length > 0).join(' ')).toBe(modes)
})

it('joinDatagrams is refused without offload', () => {
  const text = 'defaults: {node: {joinDatagrams: true}}\nnodes: {a: {offload: false}}'
  expect(() => refusals(text, 'netns')).toThrow('"joinDatagrams" needs "offload"')
})

it('names a key once, with its line and column', () => {
  expect(
    refusals('nodes:\n  a1..3: {kind: linux, exec: [ls]}\n  b: {kind: linux, exec: [ls]}', 'sim'),
  ).toEqual(['f:4:30: nodes.a1..3.exec: has no effect in mode sim; it needs --mode netns (and in 1 more)'])
})

it('a copy has its own ports and folders', () => {
  const text =
    'version: 1\nname: x\ntrust: true\naudit: {directory: logs}\nnodes: {a: {ports: ["8080:80"], services: {store: {directory: data}}}}'
  const read = (name: string, portOffset = 0) =>
    parseLab('f', text, { directory: '/d', name, portOffset }).nodes[0]
  expect(read('x')).toMatchObject({ services: { store: { directory: '/d/data/a' } } })
  expect(read('y', 10)).toMatchObject({
    services: { store: { directory: '/d/data/a.y' } },
    audit: { directory: '/d/logs/a.y' },
    ports: [{ port: 8090, to: 80 }],
  })
  expect(() => read('../y')).toThrow('cannot be the name of a lab')
  expect(() => read('y', 60_000)).toThrow('beyond 65535')
})

it('a lab has shareProcesses only if it asks for them, so that it equals the stored lab of an older release', () => {
  const read = (key: string, options = {}) =>
    parseLab('f', `version: 1\nname: x\n${key}\nnodes: {a: }`, options)
  expect(read('shareProcesses: false\ndefaults: {node: {ownProcess: false}}')).toStrictEqual(read(''))
  expect(read('', { shareProcesses: false })).not.toHaveProperty('shareProcesses')
  const flagged = ['', 'shareProcesses: false', 'shareProcesses: 3'].map(key =>
    read(key, { shareProcesses: true }),
  )
  expect(flagged.map(({ shareProcesses }) => shareProcesses)).toEqual([true, true, 3])
  for (const value of ['0', '1.5', '2000', 'many'])
    expect(() => read(`shareProcesses: ${value}`)).toThrow('must be true, false, or a number of processes')
})

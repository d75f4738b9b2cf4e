import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { refuseAcrossMachines } from './across-machines.ts'

function check(text: string): void {
  const lab = parseLab('f', `{version: 1, name: x, ${text}}`)
  refuseAcrossMachines(lab)
  refuseAcrossMachines({ ...lab, machines: { names: ['m', 'n'], here: null } })
}

const lan = (members: string, more = ''): string =>
  `nodes: {a1..4: }, links: [{segment: lan, members: [${members}], ${more}}]`

it.each([
  ['mode: sim, nodes: {a: }', 'use --mode netns'],
  ['routing: shortest, nodes: {a: }', '"routing: shortest"'],
  ['uplink: a, nodes: {a: }', '"uplink"'],
  ['nodes: {a: {ports: ["8080:80"]}}', 'a has "ports"'],
  ['nodes: {a: {kind: linux, image: web}}', 'a has an "image"'],
  ['nodes: {a: , b: {depends_on: {a: started}}}', 'b has "depends_on" for a'],
  ['nodes: {a: {machine: 3}}', 'a has "machine: 3", but the lab has 2 machines (m, n)'],
  ['nodes: {a: {machine: o}, b: {depends_on: {a: started}}}', 'a has "machine: o"'],
  [lan('a1..3', 'impair: {rate: 1mbit}'), 'the segment lan'],
  [lan('a1..3', 'mtu: 65522'), 'lower its "mtu" to 65521'],
  [lan('a1..3', 'impair: {preset: 3g}'), 'the segment lan'],
  [`${lan('a1..3')}, events: [{at 1s: impair lan rate=1mbit}]`, 'the segment lan'],
  [
    'uplink: a1, nodes: {a1..30: {kind: linux, image: web}}',
    /"uplink".*a9 has an "image"[^\n]*\n {2}and 21 more$/s,
  ],
])('refuses {%s}', (text, reason) => {
  expect(() => check(text)).toThrow(reason)
})

it.each([
  'routing: none, nodes: {a: {machine: 2}, b: {machine: n, depends_on: {a: started}}}',
  'nodes: {a: , b: }, links: [{endpoints: [a, b], impair: {rate: 1mbit}}]',
  lan('a1..2', 'impair: {rate: 1mbit}'),
  lan('a1..3', 'mtu: 65521'),
  lan('a1..2', 'mtu: 65535'),
  lan('a1..3', 'impair: {delay: 5ms}'),
  lan('a1..3', 'from: {a1: {impair: {rate: 1mbit}}, a3: {impair: {rate: 1mbit}}}'),
])('accepts {%s}', text => {
  expect(() => check(text)).not.toThrow()
})

// biome-ignore-all lint/suspicious/noTemplateCurlyInString: lab files write their variables so
import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import type { Topology } from '../topology/topology.ts'

const lab = (text: string, variables?: Record<string, string>, warn?: (text: string) => void): Topology =>
  parseLab('f', `version: 1\nname: x\n${text}`, { variables, ...(warn && { warn }) })

const STAR = `variables: { hosts: 2, mtu: 1400, ms: 5, cut: "\${ms}s" }
nodes: { hub: , n1..$hosts: }
links:
  - { endpoints: [hub, n1..\${hosts}], mtu: \${mtu}, impair: { delay: \${ms}ms } }
events:
  - at $cut: cut hub--n\${hosts}
`
const figures = ({ nodes, links, events }: Topology): unknown[] => [
  nodes.length,
  links[0]!.mtu,
  links[0]!.impair?.delay,
  events![0]!.atMs,
  events![0]!.targets,
]

it('variables stand in keys, numbers, texts and later defaults', () => {
  expect(figures(lab(STAR))).toEqual([3, 1_400, '5ms', 5_000, ['hub--n2']])
  const given = lab(STAR, { hosts: '4', mtu: '9000', ms: '7' })
  expect(figures(given)).toEqual([5, 9_000, '7ms', 7_000, ['hub--n4']])
  expect(given.variables).toEqual({ hosts: '4', mtu: '9000', ms: '7', cut: '7s' })
})

it('a default may use a variable that is declared after it, and the variable of the shell with its own name', () => {
  const text = `variables: { out: $HOME/$size.log, size: 1, HOME: $HOME/lab }
nodes: { a: { kind: linux, exec: ['touch $out $$$size $$\${size}'] } }`
  expect(lab(text, { size: '2' }).nodes[0]!.exec).toEqual(['touch $HOME/lab/2.log $$2 $$2'])
})

it('other names reach the shell, and a value stays text', () => {
  const text = `variables: { v: 1.10 }
nodes:
  a:
    kind: linux
    env: { V: $v }
    exec: ['echo $v $HOME \${HOME} \${v}x $vx $$v $\${v} \${v:-0}']`
  const { exec, host } = lab(text).nodes[0]!
  expect(exec).toEqual(['echo 1.10 $HOME ${HOME} 1.10x $vx $$v $${v} ${v:-0}'])
  expect(host?.env).toEqual({ V: '1.10' })
  for (const v of ['007', 'true', 'null', '', 'a, b: {c} # $v $&'])
    expect(lab(text, { v }).nodes[0]!.host?.env).toEqual({ V: v })
})

it('a wrong value is reported at its place', () => {
  expect(() => lab(STAR, { mtu: 'big' })).toThrow(/^f:6:44: links\[0\]\.mtu: must be .*"big"/)
  expect(() => lab(STAR, { cut: 'soon' })).toThrow(/^f:8:14: events\[0\]\.at soon/)
  expect(() => lab('variables: { a: [1] }\nnodes: { n: }')).toThrow(/^f:3:17: variables\.a: must be text/)
})

it('a value that would have no effect is refused', () => {
  expect(() => lab(STAR, { mut: '1' })).toThrow('f has no variable mut')
  expect(() => lab('nodes: { n: }', { a: '1' })).toThrow('f has no variable a')
  const idle = 'variables: { a: 1 }\nnodes: { n: }'
  expect(() => lab(idle, { a: '2' })).toThrow('f does not use its variable a')
  const output: string[] = []
  lab(idle, {}, text => output.push(text))
  expect(output).toEqual(['f:3:17: variables.a: is not used: write $a somewhere'])
})

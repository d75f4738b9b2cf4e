import { describe, expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'

const FILE = `version: 1
name: x
defaults: { link: { impair: { rate: 2000000 } } }
nodes:
  a: { modules: [{ impair: { out: { jitter: 2 } } }] }
  b:
links:
  - endpoints: [a, b]
    impair: { loss: 0.3, delay: 10, duplicate: 1%, corrupt: 0, limit: 50 }
`

describe('lab/unitless', () => {
  it('numbers without a unit go on meaning what they did, and the file says where they stand', () => {
    const reported: string[] = []
    const { links } = parseLab('lab.yaml', FILE, { warn: text => reported.push(text) })
    expect(links[0]!.impair).toMatchObject({ loss: 0.3, delay: 10 })
    expect(reported).toEqual([
      'lab.yaml:3:37: defaults.link.impair.rate: 2000000 is 2000000bit; write 2000000bit',
      'lab.yaml:5:45: nodes.a.modules[0].impair.out.jitter: 2 is 2ms; write 2ms',
      'lab.yaml:9:21: links[0].impair.loss: 0.3 is 30%; write 30%',
      'lab.yaml:9:33: links[0].impair.delay: 10 is 10ms; write 10ms',
    ])
  })
})

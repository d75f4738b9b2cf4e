import { describe, expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'

describe('lab/lab-file: settings below a short link', () => {
  it('each of them is told how it is written', () => {
    const text = `version: 1
name: x
nodes: { a: , b: , c: }
links:
  - a -- b
    impair: { loss: 1% }
  - b--c   # the slow one

    mtu: 1400
`
    expect(() => parseLab('lab.yaml', text)).toThrow(
      'lab.yaml:5:5: a link with settings is written {endpoints: [a, b], impair: …}\n' +
        'lab.yaml:7:5: a link with settings is written {endpoints: [b, c], mtu: …}',
    )
  })
})

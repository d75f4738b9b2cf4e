import { describe, expect, it } from 'vitest'
import { parseLab } from '../../../entry/lab.ts'

const lab = (nodes: string, links: string) =>
  parseLab('lab.yaml', `version: 1\nname: x\nnodes:\n  hub:\n  ${nodes}\nlinks:\n  - ${links}\n`)

describe('lab/ranges', () => {
  it.each([
    ['n1..3 -- hub', 'n1 -- hub\n  - n2 -- hub\n  - n3 -- hub'],
    ['hub--n1..2', 'hub -- n1\n  - hub -- n2'],
    [
      '{ endpoints: [hub, "n2..3:up"], mtu: 1400 }',
      '{ endpoints: [hub, "n2:up"], mtu: 1400 }\n  - { endpoints: [hub, "n3:up"], mtu: 1400 }',
    ],
    ['{ segment: lan, members: [hub, n1..3] }', '{ segment: lan, members: [hub, n1, n2, n3] }'],
    ['{ segment: lan, members: [n1..3] }', '{ segment: lan, members: [n1, n2, n3] }'],
  ])('%s gives the same lab as its long form', (short, long) => {
    const each = ['n1', 'n2', 'n3'].map(name => `${name}: { services: [echo] }`).join('\n  ')
    expect(lab('n1..3: { services: [echo] }', short)).toEqual(lab(each, long))
  })

  it('keeps leading zeros', () => {
    const { nodes } = lab('pc-08..10:', 'pc-08..10 -- hub')
    expect(nodes.map(({ name }) => name)).toEqual(['hub', 'pc-08', 'pc-09', 'pc-10'])
  })

  it.each([
    ['n1..3:', '{ segment: lan, members: [n1] }', /lab.yaml:7:.*a segment needs two members or more/],
    ['n3..1:', 'n1 -- hub', /lab.yaml:5:.*counts upwards/],
    ['n1..999999999:', 'n1 -- hub', /lab.yaml:5:.*at most 1024/],
    ['n1..255:', '{segment: lan, members: [n1..255]}', /at most 254 members, not 255/],
    ['n1..1024:', 'n1 -- hub', /at most 1024 nodes, not 1025/],
    ['n1..3:\n  n2:', 'n1 -- hub', /lab.yaml:6:.*n2 is also under n1\.\.3/],
    ['abcdefghijklmn9..10:', 'hub -- hub', /lab.yaml:5:.*1 to 15/],
    ['n1..4:', 'n1..2 -- n3..4', /lab.yaml:7:.*only one end/],
    ['n1..3:', 'n1..3 -- hub\n  - n3..4 -- n1', /lab.yaml:8:.*n4/],
    ['n1..3: { depends_on: [nobody] }', 'n1..3 -- hub', /^lab.yaml:5:[^\n]*nobody[^\n]*$/],
  ])('refuses %j with %j once, at its line', (nodes, links, message) => {
    expect(() => lab(nodes, links)).toThrow(message)
  })
})

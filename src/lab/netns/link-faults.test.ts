import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { macBytes, macOfEnd } from '../file/end-mac.ts'
import { summarize } from '../state/journal.ts'
import { setLink } from './link-faults.ts'
import type { RunningLab } from './running-lab.ts'

const whole = parseLab(
  'f',
  '{version: 1, name: x, nodes: {a: {kind: linux}, b: {kind: linux}}, links: [a -- b]}',
)
const link = whole.links[0]!

/** Cuts the link on the machine of `a`, whose device has this MAC address. It stops at the first change. */
function cutOneWay(mac: string): void {
  const control = {
    get: () => ({ hardwareAddress: macBytes(mac) }),
    setBlackhole() {
      throw new Error('the cut begins')
    },
  }
  const lab = {
    topology: { ...whole, machines: { names: ['m', 'n'], here: 0 } },
    link: () => link,
    summary: () => summarize([]),
    links: (_: string, use: (given: typeof control) => unknown) => use(control),
  }
  setLink(lab as unknown as RunningLab, link.name, 'down', 'a')
}

it('refuses a one-way cut between machines after a program has changed a MAC address', () => {
  const planned = macOfEnd(link.ends[0]!)!
  expect(() => cutOneWay(planned)).toThrow('the cut begins')
  expect(() => cutOneWay('02:00:00:00:00:99')).toThrow(`eth0 of a has the MAC address ${planned}`)
})

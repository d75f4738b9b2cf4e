import { expect, it } from 'vitest'
import type { NodeFile } from '../protocol/messages.ts'
import type { CentreContext, KnownNode } from '../server/parts.ts'
import { UpgradeFleet } from './fleet.ts'

it('finds the packages of nodes that share their values, whatever their own files add', () => {
  let assigned = {
    values: { links: { eth1: { modules: ['package:e'] } } } as NodeFile,
    local: [],
    restart: 0,
  }
  const context = { onNode: () => {} } as unknown as CentreContext
  const fleet = new UpgradeFleet(context, { valuesOf: () => assigned, labelsOf: () => ({}) })
  const packagesOf = (own: NodeFile): string => fleet.packagesOf({ own } as KnownNode).join(' ')
  const plain = {}
  expect(packagesOf(plain)).toBe('putnext')
  expect(packagesOf({ modules: ['package:a'] })).toBe('a putnext')
  expect(packagesOf({ autopush: { tun: ['package:b'] } })).toBe('b putnext')
  expect(packagesOf({ services: { own: { web: 'package:c' } } })).toBe('c putnext')
  expect(packagesOf({ links: [{ name: 'eth0' }] })).toBe('putnext')
  expect(packagesOf({ links: [{ name: 'eth0', modules: ['package:d'] }] })).toBe('d putnext')
  expect(packagesOf({ links: [{ name: 'eth1' }] })).toBe('e putnext')
  assigned = { ...assigned, values: { modules: ['package:f'] } }
  expect(packagesOf(plain)).toBe('f putnext')
})

import { expect, it } from 'vitest'
import { parseLab } from '../../entry/lab.ts'
import { diffKernelObjects, type KernelObject, kernelObjectKey } from '../file/kernel-objects.ts'
import { kernelObjectsOf } from './wanted-kernel-objects.ts'

function piecesWith(key: string): KernelObject[] {
  const links = `[{endpoints: [a, b], ${key}}, {segment: lan, members: [a, b], ${key}}]`
  return kernelObjectsOf(
    parseLab('f', `version: 1\nname: x\nethernet: true\nnodes: {a: , b: }\nlinks: ${links}`),
  )
}

it.each([
  ['mtu: 1400', 'pair bridge port port'],
  ['modules: [impair]', 'pair port port'],
  ['cost: 2', ''],
  ['impair: {delay: 1ms}', ''],
])('links that get %j need these pieces anew: %j', (key, kinds) => {
  const journal: KernelObject[] = JSON.parse(JSON.stringify(piecesWith('')))
  const { missing } = diffKernelObjects(
    new Map(journal.map(kernelObject => [kernelObjectKey(kernelObject), kernelObject])),
    piecesWith(key),
  )
  expect(missing.map(({ kind }) => kind).join(' ')).toBe(kinds)
})

it('a plain link has the fields that journals of earlier versions hold, so a running lab keeps it', () => {
  const ofLinks = piecesWith('').filter(({ kind }) => kind !== 'namespace')
  expect(new Set(ofLinks.map(kernelObject => Object.keys(kernelObject).join(' ')))).toEqual(
    new Set([
      'kind name mtu modules ends hasMemory',
      'kind name namespace mtu',
      'kind name namespace bridge end mtu modules',
    ]),
  )
})

import { expect, it } from 'vitest'
import { StackError } from '../../stack/base/errors.ts'
import type { FlowSchedule } from './orders.ts'
import { fromSourcePort } from './source-ports.ts'

const orderOf = (seed: number) => ({ hasSeededPorts: true, schedule: { seed } as FlowSchedule, port: 15_201 })
const portOf = (seed: number, number: number, isUsed = (_: number) => false) =>
  fromSourcePort(orderOf(seed), number, port => {
    if (port !== undefined && isUsed(port)) throw new StackError('ERR_ADDR_IN_USE', 'in use')
    return port
  })

it('gives each flow a port of its own, which the seed decides', () => {
  const ports = Array.from({ length: 28_232 }, (_, number) => portOf(1, number)!).sort()
  expect([new Set(ports).size, ports[0], ports.at(-1)]).toEqual([28_232, 32_768, 60_999])
  expect(portOf(2, 0)).not.toBe(portOf(1, 0))
})

it('takes the next port if one is in use, and at last lets the host choose', () => {
  const first = portOf(1, 0)!
  expect(portOf(1, 0, port => port < first + 2)).toBe(first + 2)
  expect(portOf(1, 0, () => true)).toBeUndefined()
})

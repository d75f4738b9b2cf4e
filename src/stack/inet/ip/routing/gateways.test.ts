import { expect, it } from 'vitest'
import { parseAddress } from '../../../base/address/address.ts'
import { Gateways } from './gateways.ts'

it('keeps the numbers and references of its gateways while it grows', () => {
  const gateways = new Gateways()
  const addresses = Array.from({ length: 200 }, (_, i) => parseAddress(`10.0.0.${i + 1}`)!)
  const numbers = addresses.map((_, i) => i + 1)
  expect(addresses.map(address => gateways.hold(address))).toEqual(numbers)
  expect(addresses.map(({ words }) => gateways.find(words))).toEqual(numbers)
  gateways.release(7)
  expect(gateways.hold(parseAddress('10.0.1.1'))).toBe(7)
})

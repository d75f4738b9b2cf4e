import { expect, it } from 'vitest'
import { SLOTS_BYTES, Slots } from './slots.ts'

it('driver/slots: each frame can be taken once, while the numbers of frames start over', () => {
  const slots = new Slots(new Uint8Array(SLOTS_BYTES), { own: 1, isAlive: () => true })
  slots['number'] = 2 ** 30 - 2
  const numbers = [1, 2, 3, 4].map(() => {
    const slot = slots.allocate(0, () => true)
    const number = slots.send(slot, 0)
    expect([slots.claim(slot, number), slots.claim(slot, number)]).toEqual([true, false])
    slots.giveBack(slot)
    return number
  })
  expect(numbers).toEqual([2 ** 30 - 1, 2 ** 30, 1, 2])
})
